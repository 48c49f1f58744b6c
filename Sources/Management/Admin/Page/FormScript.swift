// The part of the web page's script that posts forms to the admin API and runs the WebSocket client. It writes results only as text.

enum FormScript {
  static let text: String = #"""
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
    async function describe(result) {
      if (!result.body) return [result.unreached?.length ? element('p', 'Not reached: ' + result.unreached.join(', '), 'warn') : 'Done.'];
      const title = `${result.status ?? (result.failed ? 'Failed' : 'Succeeded')} in ${result.duration_ms} ms `;
      const line = element('p', title, result.failed || result.status >= 400 ? 'bad' : 'good');
      const found = result.request_id && (await (await call('/requests?id=' + encodeURIComponent(result.request_id))).json()).requests[0];
      if (found) line.append(Object.assign(element('a', 'Show its steps and logs'), { href: '/ui?view=requests&id=' + found.id }));
      const texts = [result.headers?.map(pair => pair.join(': ')).join('\n'), result.body.text ?? `(${result.body.bytes} bytes, binary)`];
      return [line, ...texts.filter(Boolean).map(text => Object.assign(element('pre', text), { tabIndex: 0 }))];
    }
    async function submit(source) {
      const result = source.querySelector('.result');
      result.textContent = 'Waiting…';
      try {
        result.replaceChildren(...await describe(await (await call(source.dataset.post, await bodyOf(source))).json()));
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
    """#
}
