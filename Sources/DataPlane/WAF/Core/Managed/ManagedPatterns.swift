// The patterns of the managed rules. They ignore case and white space in the pattern. `bench/waf_detection.py` measures a change.
// Most start with an anchor or with punctuation and then look behind, because PCRE2 finds such a start many times faster.

enum ManagedPatterns {
  static let scanners: String =
    #"(?:nessus|\bnmap|nikto|sqlmap|masscan|zgrab|acunetix|netsparker|openvas|wpscan|dirbuster|gobuster|nuclei|havij|w3af|arachni|wfuzz)"#

  static let metadataAddress: RulePattern = compile(#"169\.254\.(?:169\.254|170\.2)\b"#)

  static let metadataURL: RulePattern = compile(
    #":// (?: \[fd00:ec2::254\] | \[::ffff:a9fe:a9fe\] | 2852039166 | 0xa9\.?(?:0x)?fe | 0251\.0376\. | instance-data\b )"#)

  /// A Markdown link is no path, unless it climbs far. The last branch is a dot in overlong UTF-8.
  static let parentFolder: RulePattern = compile(
    #"""
    (?<! [\w.] | \]\( | \]\(\.\./ ) \.{2,4} ;? (?: [/\\] | \xc0\xaf | \xc1\x9c )
    | [/\\]\.\.$ | \xc0\xae
    """#)

  /// Bodies often have relative paths. This one climbs four times, or twice to a file or a system folder.
  static let climbingPath: RulePattern = compile(
    #"""
    (?<!\]\() \.\. ;? [/\\]++ (?:\.[/\\]++)*+ \.{2,4} ;? [/\\]++ (?:\.[/\\]++)*+
    (?: \.[^.] | \.\.[;/\\]++\. | [\w-]*+ (?:\.[\w.]++$|[\w.]*+\x00) | (?:etc|var|proc|sys|usr|tmp|home|root|windows|web-inf) [/\\] )
    """#)

  static let systemFile: RulePattern = compile(
    #"""
    ^ (?:[^\s`]*?[/\\=])?? (?: etc/++(?:passwd|shadow|group|hosts|issue|sudoers|crontab|ssh/|security/)
      | proc/(?:self/|\d++/|version|cpuinfo) | windows[/\\](?:system32|win\.ini) | boot\.ini
      | \.(?: ssh/(?:id_|authorized_keys) | aws/credentials | git/(?:config|head) | ht(?:access|passwd) | \w{1,8}_history ) )
    """#)

  /// A URL whose host is an address, as AWS documents the rule, or one of the wrappers by which PHP includes other streams.
  static let remoteFile: RulePattern = compile(
    #"""
    ^ \s*+ (?:/\S*?|\w++[:=])?? (?: (?:php|phar|expect|zip|data|glob|gopher|dict):// | jar:\w++:/
      | (?:https?|ftps?|file|ldap):// (?:[^\s/@]{0,256}+@)? (?: \d{1,3}(?:\.\d{1,3}){3} (?![\w.-]) | \[[\da-f]*+: ) )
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

  // libinjection runs only on values with a tag or an attribute. It would also report Markdown's backticks and Base64 padding.
  static let tag: RulePattern = compile(#"< [a-z!?%/\x00]"#)

  static let attribute: RulePattern = compile(#"['"`\s/] [a-z:\x00]{2,}+ \s*+ = \s*+ [^\s=] | ^on[a-z]++ \s*+ = [^(`]*+ [(`]"#)

  // Script without markup, which libinjection does not look for. Browsers ignore tabs and line breaks in a URL.
  static let scriptURL: RulePattern = compile(
    #"script: (?<=javascript:|vbscript:) (?: [^\s`'"] | \s++[\w.]++\( ) | ^ j [avscri\t\r\n]{8,40}+ pt: \S"#)

  static let scriptCall: RulePattern = compile(
    #"""
    (?: ^ | ['"] [\s)]{0,8}+ [;+*-] \s*+ ) (?: alert | prompt | confirm | eval | document\.write ) \(
    | constructor\.constructor\( | \(document\.(?:cookie|domain)\)
    """#)

  private static let sqlKeyword: String =
    #"(?:not\s*+)?(?:and|x?or|r?like|regexp|between|union|order|group|having|limit|into|procedure|waitfor|is|in|div|mod|collate|where)\b"#

  // libinjection runs only where SQL could take over from a literal. It would also report `'*'`, `'<name>'`, `a/*` and program code.
  static let sqlAfterQuote: RulePattern = compile(
    #"""
    ['"`] [\s\xa0)]*+ (?: [#=|&^!] | -- | /\* | ; (?!\s*+\w++=|(?<=";)\r?\n\s*+(?:\}|(?:if|var|let|const|return)\ ))
      | [-+*/%<>,]++ \s*+ (?: [\d(=@] | \w++\( ) | [-+<>]++ \s*+ ['"] | \#(sqlKeyword) )
    """#)

  /// Identifiers with dashes, package scopes and street addresses are left out.
  static let sqlAtStart: RulePattern = compile(
    #"""
    ^ (?! [\w-]++ (?<!-) $ | @[\w-]++/\*$ ) [\s\xa0(+~!-]*+ (?: (?! \d++ (?:\ [a-z]++)++ $ ) [\d@] | /\*[^/]
      | [\w.]*+ [\s\xa0)]*+ (?: ; | \|\| | && | /\*[^/] | \#(sqlKeyword) ) )
    """#)

  static let sqlWord: RulePattern = compile(
    #"select | \( (?<= sleep\( | benchmark\( | char\( | chr\( | concat\( | cast\( | convert\( | ascii\( | substring\( )"#)

  // Phrases that can lie beyond the five tokens that libinjection reads.
  static let sqlSelect: RulePattern = compile(
    #"""
    union (?:[\s(]|/\*[^*]{0,40}+\*/)++ (?:(?:all|distinct)[\s(]++)? select\b
    | /\*!\d*+\s*+select | \( \s*+ select \s*+ (?: [*(@] | \w++\( | case\s++when )
    """#)

  static let sqlCall: RulePattern = compile(
    #"""
    \( (?<= load_file\( | extractvalue\( | updatexml\( | group_concat\( | lo_import\( | pipe\.receive_message\( | utl_http\.request\(
      | \band\ssleep\( | \bor\ssleep\( | select\ssleep\( | \band\sbenchmark\( | \bor\sbenchmark\( | select\sbenchmark\( | \d\.e\( )
    """#)

  static let sqlSystemName: RulePattern = compile(
    #"""
    _ (?: (?<=xp_)cmdshell | (?<=pg_)(?:sleep\s*+\(|catalog\.|shadow) | (?<=information_)schema[`"]?\.
      | (?<=sqlite_)master )
    """#)

  static let sqlStatement: RulePattern = compile(
    #"""
    ; \s*+ (?: (?:drop|truncate|alter) \s++ (?:table|database)\b | delete \s++ from \s++ \w++ \s*+ (?:where|;|--|$)
      | insert \s++ into \s++ \w++ \s*+ (?:\(|values) | (?:declare|set) \s++ @ | waitfor \s++ delay )
    """#)

  /// After a quote: a comparison of constants, or an operator and a comment that cuts off the rest of the query.
  static let sqlCondition: RulePattern = compile(
    #"""
    ['"] (?: (?<= waitfor\sdelay\s. | into\soutfile\s. | into\sdumpfile\s. ) | (?<=\w') [\s)]*+ [#] \s*+ $ | [\s)]*+
      (?: (?:or|and) [\s(]++ (?: \d++ | '\w*+' | "\w*+" ) \s*+ = \s*+ ['"\d]
      | (?: [;=<>^|&*/%+!-] | (?:or|and|not|is|like|glob|mod|collate)\b ) [^'"\n]{0,80}? (?<!-) -- (?:\s-?)? $ ) )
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
