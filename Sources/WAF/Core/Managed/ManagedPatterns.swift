// The patterns of the managed rules. They ignore case and white space in the pattern. `bench/waf_detection.py` measures a change.

enum ManagedPatterns {
  static let scanners: String =
    #"\b(?:nessus|nmap|nikto|sqlmap|masscan|zgrab|acunetix|netsparker|openvas|wpscan|dirbuster|gobuster|nuclei|havij|w3af|arachni|wfuzz)"#

  static let metadataService: RulePattern = compile(
    #"""
    169\.254\.(?:169\.254|170\.2)\b
    | :// (?: \[fd00:ec2::254\] | \[::ffff:a9fe:a9fe\] | 2852039166 | 0xa9\.?(?:0x)?fe | 0251\.0376\. | instance-data\b )
    """#)

  /// The last branch is a dot in overlong UTF-8.
  static let parentFolder: RulePattern = compile(#"(?<![\w.]) \.{2,4} ;? (?: [/\\] | \xc0\xaf | \xc1\x9c ) | [/\\]\.\.$ | \xc0\xae"#)

  /// Bodies often mention relative paths, so the value has to be a path that climbs twice.
  static let climbingPath: RulePattern = compile(#"^ [^\s(\[<`]*? \.\. ;? [/\\]++ (?:\.[/\\]++)*+ \.{2,4} ;? [/\\]"#)

  static let systemFile: RulePattern = compile(
    #"""
    ^ [^\s`]*? (?<![\w-]) (?: etc/++(?:passwd|shadow|group|hosts|issue|sudoers|crontab|ssh/|security/)
      | proc/(?:self/|\d++/|version|cpuinfo)
      | \.ssh/(?:id_|authorized_keys) | \.aws/credentials | \.git/(?:config|head) | \.ht(?:access|passwd) | \.\w{1,8}_history
      | windows[/\\](?:system32|win\.ini) | boot\.ini )
    """#)

  /// A URL with an IPv4 host, as AWS documents the rule, or one of the wrappers by which PHP includes other streams.
  static let remoteFile: RulePattern = compile(
    #"""
    ^ \s*+ (?:/\S*?|\w++[:=])?? (?: (?:https?|ftps?|file):// (?:[^\s/@]*+@)? \d{1,3}(?:\.\d{1,3}){3} (?![\w.-])
      | (?:php|phar|expect|zip|data|glob|gopher|dict):// )
    """#)

  static let restrictedExtension: RulePattern = compile(
    #"^ (?=\S*+$) .* \. (?:log|ini|conf|config|cfg|bak|backup|old|orig|swp|dll|bat|cmd|mdb|pdb|htaccess|htpasswd) $"#)

  static let exploitablePath: RulePattern = compile(
    #"""
    / (?: (?:web|meta)-inf | \.(?:git|svn|hg|env(?:\.\w++)?|aws|ssh|ds_store) | (?:wp-config|phpinfo|eval-stdin)\.php
      | actuator/(?:env|heapdump|jolokia|gateway) ) (?:[/;\\]|$)
    """#)

  static let adminPath: RulePattern = compile(
    #"""
    / (?: admin(?:istrator|er)? | (?:my)?sql(?:manager|admin) | php(?:my|pg)admin | wp-admin | (?:web|db|sys|site)admin | cpanel
      | (?:jmx|web|admin)-console | manager/html | server-(?:status|info) ) (?:[/;\\]|\.(?:php|aspx?|jsp|html?)|$)
    """#)

  /// libinjection runs only on values with a tag or an attribute. It would also report Markdown's backticks and Base64 padding.
  static let markup: RulePattern = compile(
    #"< [a-z!?%/\x00] | ['"`\s/] [a-z:\x00]{4,40}+ \s*+ = \s*+ [^\s=] | ^on[a-z]++ \s*+ = [^(`]*+ [(`]"#)

  /// Script without markup, which libinjection does not look for.
  static let script: RulePattern = compile(
    #"(?:java|vb)script: (?: [^\s`'"] | \s++[\w.]++\( ) | ['"] [\s)]{0,8}+ [;+*-] \s*+ (?:alert|prompt|confirm|eval) \("#)

  /// libinjection runs only on values with a comment, a comparison, a call, a statement, or an operator after a literal.
  static let sqlSyntax: RulePattern = compile(
    #"""
    [=<>|] | -- | /\* | && | @@ | \w\( | select
    | ['"`\d)] [\s\xa0]*+ (?: [#;] | (?:and|x?or|not|r?like|regexp|between|union|order|group|having|limit|into|procedure|waitfor|is|in)\b )
    | ; \s*+ (?:drop|insert|update|delete|exec|declare|create|alter|truncate|shutdown|waitfor|if) | ['"] \s*+ [-+*^&] \s*+ ['"(]
    """#)

  /// Phrases that can lie beyond the five tokens that libinjection reads.
  static let sql: RulePattern = compile(
    #"""
    union (?:[\s(]|/\*[^*]{0,40}+\*/)++ (?:(?:all|distinct)[\s(]++)? select\b
    | \b (?: pg_sleep | load_file | extractvalue | updatexml | dbms_pipe\.\w++ | utl_(?:http|inaddr)\.\w++ ) \s*+ \(
    | \b (?:and|x?or|select) [\s(]++ (?:sleep|benchmark) \s*+ \( \s*+ \d
    | waitfor \s++ (?:delay|time) \s*+ ['"] | into \s++ (?:out|dump)file \s*+ ['"] | xp_cmdshell
    | from \s++ (?: information_schema\. | pg_catalog\. | pg_shadow | mysql\.user | sqlite_master | m?sysobjects )
    | ['"] [\s)]*+ ; \s*+ (?: (?:drop|truncate|alter) \s++ (?:table|database) | delete \s++ from | insert \s++ into | declare \s++ @ )
    | ['"] [\s)]*+ (?:or|and) [\s(]++ (?: \d++ | '\w*+' | "\w*+" ) \s*+ = \s*+ ['"\d]
    """#)

  static let java: RulePattern = compile(
    #"""
    java\.lang\.(?:runtime|processbuilder)\b | getruntime\(\)\s*+\.exec | javax\.script\.scriptenginemanager
    | class\.(?:module\.)?classloader | \xac\xed\x00\x05 | \b(?-i:rO0AB) | \baced00057
    """#)

  /// A JNDI lookup, or a nested lookup of the kind that can spell one.
  static let log4j: RulePattern = compile(
    #"""
    \$\{ \s*+ (?: jndi \s*+ : | ctx: | [jndi]{0,4}+ \$\{ (?: (?:lower|upper|date|base64): | [^}]{0,200}? :- | \$\{ )
      | j(?:n(?:di?)?)? \$\{ )
    """#
  )

  /// A reference of React's Flight protocol that walks the prototype chain.
  static let react: RulePattern = compile(#"\$ [@\w]{1,16}+ (?::\w++){0,8}? : (?:__proto__|constructor)\b"#)

  private static func compile(_ source: String) -> RulePattern {
    do { return try RulePattern("(?ix)" + source) } catch { preconditionFailure("\(error): \(source)") }
  }
}
