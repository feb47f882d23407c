"""Lays out an error or a notice of the server as psql shows it."""

LABELS = {b"D": b"DETAIL", b"H": b"HINT", b"q": b"QUERY", b"W": b"CONTEXT"}
# How much of a long line is shown, and how much of that follows the mistake.
LINE_CHARACTERS_MAX = 60
TRAILING_CHARACTERS_MIN = 10


def describe(fields: dict[bytes, bytes], command: bytes, codec: str) -> bytes:
    lines = [fields.get(b"S", b"ERROR") + b":  " + fields.get(b"M", b"")]
    position, source = (fields[b"P"], command) if b"P" in fields else (fields.get(b"p", b""), fields.get(b"q", b""))
    if position.isdigit() and source:
        lines.append(point_at(source.decode(codec, "replace"), int(position) - 1).encode(codec, "replace"))
    elif position:
        lines[0] += b" at character " + position

    lines += [label + b":  " + fields[letter] for letter, label in LABELS.items() if fields.get(letter)]
    return b"\n".join(lines) + b"\n"


def point_at(text: str, index: int) -> str:
    *earlier, before = text[:index].replace("\t", " ").split("\n")
    after = text[index:].replace("\t", " ").partition("\n")[0].rstrip("\r")

    kept_after = after[: max(TRAILING_CHARACTERS_MIN, LINE_CHARACTERS_MAX - len(before))]
    kept_before = before[max(0, len(before) + len(kept_after) - LINE_CHARACTERS_MAX) :]
    start = f"LINE {len(earlier) + 1}: {'' if kept_before == before else '...'}{kept_before}"
    return f"{start}{kept_after}{'' if kept_after == after else '...'}\n{' ' * len(start)}^"
