"""What users read has the field's standard terms."""

import re

from tree import FILES, lines

# Write instead: bootstrap, corrupt, free space, credentials, timeout, outcome, CPU, whitespace, peer.
PRIVATE = re.compile(r"\b(founded|founding|damaged|room|logins?|patience|verdicts?|processors?|blanks"
                     r"|strangers?)\b", re.IGNORECASE)
# Programs may depend on these: stored names, JSON fields, and errors in responses.
KEPT = re.compile(r'"damaged"|damaged:$|"founding"|/founding|sql\.processor|damaged gzip|gzip data is damaged'
                  r"|no room for (another thread|the log)|bytes of room in|library for another processor")


def private_terms(names, text_of):
    return [f"{name}:{number}: {line.strip()}" for name in names for number, line in lines(name)
            if PRIVATE.search(text_of(KEPT.sub('""', line)))]


def test_manual_uses_standard_terms():
    pages = [name for name in FILES if re.fullmatch(r"(docs/.*|[^/]+)\.(md|yaml)", name)]
    assert pages and not private_terms(pages, lambda line: re.sub(r"`[^`]*`", "", line))


def test_messages_use_standard_terms():
    def strings_in(line):
        is_code = not line.lstrip().startswith(("//", "#include"))
        return " ".join(re.findall(r'"((?:[^"\\]|\\.)*)"', line)) if is_code else ""

    sources = [name for name in FILES if re.fullmatch(r"src/.*\.(cc|h|js)", name)]
    assert sources and not private_terms(sources, strings_in)
