// The web page's script. Every view can be read without it; the forms need it.
// It replaces the parts that have changed, and hides the routes that the filter excludes. An admin token stays in this tab.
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
  const wanted = filter ? filter.value.toLowerCase().split(/\s+/) : [];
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
  all(scrolling).forEach((each, index) => { each.scrollTo(...positions[index] ?? [0, 0]); });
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
  } catch {
    lost();
  } finally {
    clearTimeout(late);
  }
}
const interval = () => 1000 * (document.querySelector('main').dataset.refresh ?? 1);
document.addEventListener('input', event => { if (event.target.id === 'filter') filterRoutes(); });
document.addEventListener('visibilitychange', refresh);
if (form) form.addEventListener('submit', event => { event.preventDefault(); token = form.elements.value.value; refresh(); });

// Posts forms to the admin API and runs the WebSocket client. Results are written only as text.
const element = (name, textContent, className = '') => Object.assign(document.createElement(name), { textContent, className });
async function call(path, body) {
  const response = await fetch(location.origin + path,
    { method: body ? 'POST' : 'GET', headers: { ...credentials(), 'Content-Type': 'application/json' }, body });
  if (!response.ok) throw new Error((await response.json()).message);
  return response;
}
const post = async (path, body) => (await call(path, JSON.stringify(body))).json();
async function addTestToken(request, { place, name, ...wanted }) {
  const url = new URL('/.tidegate/token', request.url).href;
  const issued = JSON.parse((await post('/requests/send', { method: 'POST', url, body: JSON.stringify(wanted) })).body.text);
  if (!issued.token) throw new Error(issued.message);
  if (place === 'query') {
    const target = new URL(request.url);
    target.searchParams.set(name, issued.token);
    request.url = request.url.split('?')[0] + target.search;
    return;
  }
  const [header, value] = place === 'cookie' ? ['Cookie', `${name}=${issued.token}`] : [name, issued.token];
  const others = request.headers.filter(line => !line.toLowerCase().startsWith(header.toLowerCase() + ':'));
  request.headers = [...others, `${header}: ${value}`];
}
async function bodyOf(source) {
  const body = JSON.parse(source.dataset.fixed);
  for (const field of source.elements) {
    if (field.name === 'headers') body.headers = field.value.split('\n').filter(line => line.trim());
    else if (field.name === 'event') {
      try { JSON.parse(field.value); } catch (error) { throw new Error('The event is not JSON: ' + error.message); }
      // As typed, because parsing would round large numbers.
      return JSON.stringify(body).slice(0, -1) + `,"event":${field.value}}`;
    } else if (field.name === 'body' && body.body_base64) {
      if (field.value !== field.defaultValue) Object.assign(body, { body: field.value, body_base64: undefined });
    } else if (field.dataset.token) {
      if (field.checked) await addTestToken(body, JSON.parse(field.dataset.token));
    } else if (field.type === 'checkbox') body[field.name] = field.checked;
    else if (field.name && field.value) body[field.name] = field.type === 'number' ? Number(field.value) : field.value;
  }
  const placeholder = body.url?.split('?')[0].match(/\{[\w.+-]+\}/);
  if (placeholder && source.closest('.operation')) throw new Error(`Replace ${placeholder[0]} in the URL with a value.`);
  return JSON.stringify(body);
}
// A request's record is completed after its response is sent. Without a capture, there may never be one.
async function linkRecord(line, id) {
  for (const pause of [0, 200, 1000, 5000]) {
    await new Promise(done => setTimeout(done, pause));
    const [found] = (await (await call('/requests?id=' + encodeURIComponent(id))).json()).requests;
    if (found) return line.append(Object.assign(element('a', 'Show its steps and logs'), { href: '/ui?view=requests&id=' + found.id }));
  }
}
function describe(result) {
  if (!result.body) return [result.unreached?.length ? element('p', 'Not reached: ' + result.unreached.join(', '), 'warn') : 'Done.'];
  const title = `${result.status ?? (result.failed ? 'Failed' : 'Succeeded')} in ${result.duration_ms} ms `;
  const line = element('p', title, result.failed || result.status >= 400 ? 'bad' : 'good');
  if (result.request_id) linkRecord(line, result.request_id).catch(error => line.append(`(no steps: ${error.message})`));
  const texts = [result.headers?.map(pair => pair.join(': ')).join('\n'), result.body.text ?? `(${result.body.bytes} bytes, binary)`];
  return [line, ...texts.filter(Boolean).map(text => Object.assign(element('pre', text), { tabIndex: 0 }))];
}
async function submit(source) {
  const result = source.querySelector('.result');
  result.textContent = 'Waiting…';
  try {
    result.replaceChildren(...describe(await (await call(source.dataset.post, await bodyOf(source))).json()));
    refresh();
  } catch (error) {
    result.replaceChildren(element('p', error.message, 'bad'));
  }
}
let socket = null;
function logFrame(text) {
  const log = document.getElementById('frames');
  log.append(text + '\n');
  while (log.childNodes.length > 500) log.firstChild.remove();
  log.scrollTop = log.scrollHeight;
  document.querySelector('#socket button').textContent = socket ? 'Disconnect' : 'Connect';
  document.querySelector('#message button').disabled = socket?.readyState !== WebSocket.OPEN;
}
function toggleSocket(url) {
  if (socket) return socket.close(1000);
  try { socket = new WebSocket(url); } catch (error) { return logFrame(error.message); }
  socket.onopen = () => logFrame('connected');
  socket.onmessage = ({ data }) => logFrame('← ' + (typeof data === 'string' ? data : `(${data.size} bytes, binary)`));
  socket.onerror = () => logFrame('the connection failed; Requests shows a refused handshake with its reason');
  socket.onclose = event => { socket = null; logFrame(`closed with code ${event.code} ${event.reason}`); };
}
document.addEventListener('submit', ({ target }) => {
  if (target.dataset.post) submit(target);
  else if (target.id === 'socket') toggleSocket(target.elements.url.value);
  else if (target.id === 'message') { socket.send(target.elements.text.value); logFrame('→ ' + target.elements.text.value); }
});
document.addEventListener('click', async event => {
  const target = event.target;
  if (target.matches('[data-copy]')) {
    // Unlike navigator.clipboard, this also works without TLS.
    getSelection().selectAllChildren(target.previousElementSibling);
    target.textContent = document.execCommand('copy') ? 'Copied' : 'Press Ctrl-C';
  } else if (target.matches('a[download]')) {
    event.preventDefault();
    try {
      const href = URL.createObjectURL(await (await call(target.getAttribute('href'))).blob());
      Object.assign(element('a', ''), { href, download: target.download }).click();
    } catch (error) { target.after(element('p', error.message, 'bad')); }
  }
});

(async () => {
  if (form) await refresh();
  for (;;) { await new Promise(done => setTimeout(done, interval())); await refresh(); }
})();
