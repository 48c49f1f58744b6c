// The frame of the web page. Everything is in the one response, and without scripts the page reloads itself.
import CPrograms
import Proxy
import Runtime

enum PageFrame {
  private static let script: String = String(cString: tg_program_page_script)
  private static let style: String = String(cString: tg_program_page_style)

  /// - Parameter parts: elements that the script replaces have an `id` and `data-live`.
  static func response(title: String, _ parts: Markup, status: Int = 200, refreshSeconds: Int = 5, query: String) -> LocalResponse {
    let reload: Markup = status == 200 ? "<noscript><meta http-equiv=\"refresh\" content=\"\(max(5, refreshSeconds))\"></noscript>" : ""
    let page: Markup = """
      <!doctype html>
      <html lang="en">
      <head>
      <meta charset="utf-8">
      <meta name="viewport" content="width=device-width, initial-scale=1">
      <meta name="color-scheme" content="light dark">
      <link rel="icon" href="data:,">
      \(reload)
      <title>\(title)</title>
      <style>\(Markup(stringLiteral: style))</style>
      </head>
      <body>
      \(parts)
      <script>\(Markup(stringLiteral: script))</script>
      </body>
      </html>

      """
    var response = LocalResponse(status: status, text: page.text, type: "text/html; charset=utf-8")
    // Only the WebSocket client connects to anything but the admin listener.
    let connections: String = "; connect-src 'self'" + (PageAddress(query: query)?.view == .operations ? " ws: wss:" : "")
    response.fields += [("Content-Security-Policy", policy + connections), ("Referrer-Policy", "no-referrer"), ("X-Frame-Options", "DENY")]
    return response
  }

  /// Only the page's own script may run.
  private static let policy: String = {
    let hash = Base64Text.string(SHA256Hasher().digest(script).bytes)
    return "default-src 'none'; style-src 'unsafe-inline'; img-src data:; base-uri 'none'; form-action 'self'; "
      + "frame-ancestors 'none'; script-src 'sha256-\(hash)'"
  }()

  /// A section that the script refreshes.
  static func section(_ id: String, _ name: String, _ content: Markup) -> Markup {
    "<section id=\"\(id)\" data-live aria-label=\"\(name)\">\(content)</section>"
  }

  /// A section that the script folds on a narrow screen.
  static func foldingSection(_ id: String, _ name: String, _ content: Markup) -> Markup {
    "<details class=\"fold\" open><summary>\(name)</summary>\(section(id, name, content))</details>"
  }

  /// A table of routes under a filter, which stays as it is when the table is refreshed.
  static func routeSection(_ table: Markup, range: TimeRange) -> Markup {
    """
    <section aria-label="Routes"><h2>Routes <span class="dim">in the last \(range.title)</span></h2>
    <input id="filter" type="search" placeholder="Filter routes" aria-label="Filter routes" autocomplete="off">
    <div id="routes" data-live>\(table)</div></section>
    """
  }

  /// The query with which a browser without scripts is asked for the token.
  static let login: String = "login"

  /// For a browser that has not sent the admin token.
  static func tokenForm(query: String) -> LocalResponse {
    response(
      title: "Tidegate",
      """
      <header><h1>Tidegate</h1><p id="state" role="status">Enter the admin token.</p></header>
      <form id="token" method="post">
      <input name="value" type="password" aria-label="Token" autocomplete="current-password" autofocus></form>
      <noscript><p><a href="/ui?\(login)">Enter it as a password</a>, with any user name.</p></noscript>
      <main></main>
      """, status: 401, query: query)
  }
}
