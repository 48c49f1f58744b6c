// The web page's script. Every view can be read without it; the forms need it.

enum PageScript {
  /// Replaces the parts that have changed, and hides the routes that the filter excludes. An admin token stays in this tab.
  static let text: String = """
    'use strict';
    const form = document.getElementById('token');
    let token = sessionStorage.getItem('tidegate-token') || '';
    // Browsers send no fragment to the server. It is removed, so that it is not copied along with the address.
    function takeTokenFromLink() {
      if (!location.hash.startsWith('#token=')) return;
      token = decodeURIComponent(location.hash.slice('#token='.length));
      history.replaceState(null, '', location.pathname + location.search);
    }
    takeTokenFromLink();
    addEventListener('hashchange', () => { takeTokenFromLink(); refresh(); });
    const credentials = () => token ? { Authorization: 'Bearer ' + token } : {};
    const parts = page => [...page.querySelectorAll('[data-live]')];
    // As the server sent them, because the user opens and filters what is shown.
    const received = new Map();
    const narrow = matchMedia('(max-width: 44rem)');
    const fold = () => { for (const section of document.querySelectorAll('.fold')) section.open = !narrow.matches; };
    const showLastLines = part => { for (const log of part.querySelectorAll('.tail')) log.scrollTop = log.scrollHeight; };
    function adopt() {
      for (const part of parts(document)) received.set(part.id, part.innerHTML);
      fold();
      showLastLines(document);
    }
    adopt();
    narrow.addEventListener('change', fold);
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
      const log = part.querySelector('.tail');
      if (log && log.scrollTop + log.clientHeight < log.scrollHeight - 20) return;
      const all = selector => [...part.querySelectorAll(selector)];
      const [scrolling, focusable] = ['.scroll, pre', 'a, button, summary, [tabindex]'];
      const positions = all(scrolling).map(each => [each.scrollLeft, each.scrollTop]);
      const opened = all('details').map(each => each.open);
      const [focused, target] = [all(focusable).indexOf(document.activeElement), document.activeElement?.href];
      part.innerHTML = next.innerHTML;
      received.set(part.id, next.innerHTML);
      all('details').forEach((each, index) => { each.open = opened[index] ?? each.open; });
      all(scrolling).forEach((each, index) => each.scrollTo(...positions[index] ?? [0, 0]));
      showLastLines(part);
      if (focused >= 0) (all('a').find(a => a.href === target) ?? all(focusable)[target ? 0 : focused])?.focus({ preventScroll: true });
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
        const response = await fetch(location.origin + location.pathname + location.search,
          { headers: credentials(), cache: 'no-store', signal: AbortSignal.timeout(60000) });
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
        if (parts(document).map(part => part.id).join() !== parts(fresh).map(part => part.id).join()) {
          for (const name of ['header', 'main']) document.querySelector(name).replaceWith(fresh.querySelector(name));
          document.title = fresh.title;
          return adopt();
        }
        // A link that is replaced between press and release would lose the click.
        if (isPressed) return;
        for (const part of parts(document)) {
          // New samples would move or close the one that is being read.
          if (part.id === 'samples' && part.querySelector('details[open]')) continue;
          const next = fresh.getElementById(part.id);
          if (next.innerHTML !== (part.id === 'state' ? part.innerHTML : received.get(part.id))) update(part, next);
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
    \(FormScript.text)
    (async () => {
      if (form) await refresh();
      for (;;) { await new Promise(done => setTimeout(done, interval())); await refresh(); }
    })();
    """
}
