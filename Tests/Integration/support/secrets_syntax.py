"""The syntax of `secrets.env`, as a table."""

# The text of a file, and the value of V that systemd takes from it. test_systemd.py checks this table against systemd itself.
SYNTAX = [
    ("V=plain", "plain"), ("  V \t=  two  words \t\r\n", "two  words"), ("V=first\nV=last\n", "last"), ("V=\n", ""),
    ("V=a\n# V=b\n ; V=c\nexport V=d\nV\n", "a"), ("V=a# b $c 'd' \"e\" =\n", "a# b $c 'd' \"e\" ="),
    ("V=a\\\nb\\\\c\\d\\ \n", "ab\\cd "), ("V=' a\\\n\"b\" '\n", " a\\\n\"b\" "), ("V=\"a\\\"\\\\\\$\\`\\n\\\nb\nc\"\n", "a\"\\$`\\nb\nc"),
    ("V='a' \"b\" c\n", "abc"), ("W='\nV=inside\n'\nV=größe\n", "größe"), ("V='open\n", "open\n")]
# Where the node differs from systemd: comments after values, as in a shell, and a byte order mark.
OWN_SYNTAX = [
    ("V=a b\t# it's old\n", "a b"), ('V="a # b" # "c\n', "a # b"), ("V= # none\n", ""), ("V=#a\n", "#a"), ("V=a\\ #b\n", "a #b"),
    ("W=a # b\\\nV=c\n", "c"), ("\ufeffV=a # b\r\n", "a")]
