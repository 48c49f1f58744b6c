// The pages that the gateway shows during login and logout. Only the link comes from the request.
import CPrograms
import Runtime

struct LoginPage {
  let status: Int
  private let title: String
  private let text: String
  private let action: String
  private let isForm: Bool

  private init(_ status: Int, _ title: String, _ text: String, action: String, isForm: Bool = false) {
    (self.status, self.title, self.text, self.action, self.isForm) = (status, title, text, action, isForm)
  }

  static let stale: LoginPage = LoginPage(
    400, "Login expired", "This login took too long or was already used, or your browser blocks cookies.", action: "Continue")
  static let required: LoginPage = LoginPage(401, "Login required", "Your request was not carried out.", action: "Log in")
  static let failed: LoginPage = LoginPage(401, "Login failed", "The login was cancelled or could not be completed.", action: "Try again")
  static let denied: LoginPage = LoginPage(403, "Access denied", "Your account may not open this page.", action: "Log out", isForm: true)
  static let foreign: LoginPage = LoginPage(403, "Request blocked", "Another site sent this request.", action: "Continue")
  static let wrongHost: LoginPage = LoginPage(500, "Login unavailable", "Login is not set up for this address.", action: "Try again")
  static let unavailable: LoginPage = LoginPage(503, "Login unavailable", "The identity provider is unavailable.", action: "Try again")
  static let loggedIn: LoginPage = LoginPage(200, "Logged in", "You have logged in.", action: "Continue")
  static let confirmLogout: LoginPage = LoginPage(200, "Log out", "Do you want to log out?", action: "Log out", isForm: true)
  static let loggedOut: LoginPage = LoginPage(200, "Logged out", "You have logged out of this site.", action: "Log in again")

  static let fields: [MessageField] = [
    MessageField("Content-Type", "text/html; charset=utf-8"), MessageField("Referrer-Policy", "strict-origin"),
    MessageField("Content-Security-Policy", "default-src 'none'; style-src 'unsafe-inline'; frame-ancestors 'none'"),
  ]

  private static let style: String = String(cString: tg_program_login_style)

  func html(link: String, followsLink: Bool = false) -> [UInt8] {
    let target: String = link.unicodeScalars.map { "&<>\"'".unicodeScalars.contains($0) ? "&#\($0.value);" : String($0) }.joined()
    let control: String =
      isForm ? "<form method=\"post\" action=\"\(target)\"><button>\(action)</button></form>" : "<a href=\"\(target)\">\(action)</a>"
    let refresh: String = followsLink ? "<meta http-equiv=\"refresh\" content=\"0;url=\(target)\">" : ""
    let page: String = """
      <!doctype html>
      <html lang="en"><meta name="viewport" content="width=device-width">\(refresh)<title>\(title)</title>
      <style>\(LoginPage.style)</style>
      <h1>\(title)</h1><p>\(text)</p>\(control)</html>

      """
    return Array(page.utf8)
  }
}
