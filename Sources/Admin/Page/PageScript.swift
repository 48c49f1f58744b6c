// The web page's script. It only refreshes and filters; every view also works without it.

enum PageScript {
  /// Replaces the parts that have changed, and hides the routes that the filter excludes. An admin token stays in this tab.
  static let text: String = """
    'use strict';
    const form = document.getElementById('token');
    let token = sessionStorage.getItem('tidegate-token') || '';
    if (form && token) form.hidden = true;
    function filterRoutes() {
      const filter = document.getElementById('filter');
      const wanted = filter ? filter.value.toLowerCase().split(/\\s+/) : [];
      for (const row of document.querySelectorAll('#routes tbody tr'))
        row.hidden = !wanted.every(word => row.textContent.toLowerCase().includes(word));
    }
    function update(part, next) {
      const selection = getSelection();
      if (!selection.isCollapsed && selection.containsNode(part, true)) return;
      const left = part.querySelector('.scroll')?.scrollLeft;
      const focused = part.contains(document.activeElement) ? document.activeElement : null;
      part.innerHTML = next.innerHTML;
      const scroller = part.querySelector('.scroll');
      if (left) scroller?.scrollTo(left, 0);
      if (focused) ([...part.querySelectorAll('a')].find(a => a.href === focused.href) ?? scroller)?.focus({ preventScroll: true });
    }
    let isPressed = false;
    addEventListener('pointerdown', () => { isPressed = true; });
    for (const name of ['pointerup', 'pointercancel', 'contextmenu']) addEventListener(name, () => { isPressed = false; });
    async function refresh() {
      if (document.hidden || (form && !token)) return;
      const state = document.getElementById('state');
      const lost = () => { state.innerHTML = '<span class="bad">This node does not answer.</span> The figures below are out of date.'; };
      const late = setTimeout(lost, Math.max(3000, interval()));
      try {
        const headers = token ? { Authorization: 'Bearer ' + token } : {};
        const response = await fetch(location.origin + location.pathname + location.search,
          { headers, cache: 'no-store', signal: AbortSignal.timeout(60000) });
        const fresh = new DOMParser().parseFromString(await response.text(), 'text/html');
        if (response.status === 401) {
          token = '';
          sessionStorage.removeItem('tidegate-token');
          if (!form) return location.reload();
          form.hidden = false;
          state.textContent = 'That token is not the right one.';
          return;
        }
        if (!fresh.querySelector('main')) { state.textContent = fresh.body.textContent; return; }
        if (form) { sessionStorage.setItem('tidegate-token', token); form.hidden = true; }
        const parts = page => [...page.querySelectorAll('[data-live]')];
        if (parts(document).map(part => part.id).join() !== parts(fresh).map(part => part.id).join()) {
          for (const name of ['header', 'main']) document.querySelector(name).replaceWith(fresh.querySelector(name));
          document.title = fresh.title;
          return;
        }
        // A link that is replaced between press and release would lose the click.
        if (isPressed) return;
        for (const part of parts(document)) {
          const next = fresh.getElementById(part.id);
          if (next.innerHTML !== part.innerHTML) update(part, next);
        }
        filterRoutes();
      } catch (error) {
        lost();
      } finally {
        clearTimeout(late);
      }
    }
    const interval = () => 1000 * (document.querySelector('main').dataset.refresh ?? 1);
    document.addEventListener('input', event => { if (event.target.id === 'filter') filterRoutes(); });
    document.addEventListener('visibilitychange', refresh);
    if (form) form.addEventListener('submit', event => { event.preventDefault(); token = form.elements.value.value; refresh(); });
    (async () => {
      if (form) await refresh();
      for (;;) { await new Promise(done => setTimeout(done, interval())); await refresh(); }
    })();
    """
}
