"""The syntax of `secrets.env`, as a table."""

# The text of a file, and the value of V that systemd takes from it. test_systemd.py checks this table against systemd itself.
SYNTAX = [
    ("V=plain", "plain"), ("  V \t=  two  words \t\r\n", "two  words"), ("V=first\nV=last\n", "last"), ("V=\n", ""),
    ("V=a\n# V=b\n ; V=c\nexport V=d\nV\n", "a"), ("V=a # b $c 'd' \"e\" =\n", "a # b $c 'd' \"e\" ="),
    ("V=a\\\nb\\\\c\\d\\ \n", "ab\\cd "), ("V=' a\\\n\"b\" '\n", " a\\\n\"b\" "), ("V=\"a\\\"\\\\\\$\\`\\n\\\nb\nc\"\n", "a\"\\$`\\nb\nc"),
    ("V='a' \"b\" c\n", "abc"), ("W='\nV=inside\n'\nV=größe\n", "größe"), ("V='open\n", "open\n")]
