"""The encodings of PostgreSQL for which Python has a codec."""

CODECS = {
    "BIG5": "big5",
    "EUC_CN": "gb2312",
    "EUC_JIS_2004": "euc_jis_2004",
    "EUC_JP": "euc_jp",
    "EUC_KR": "euc_kr",
    "GB18030": "gb18030",
    "GBK": "gbk",
    "JOHAB": "johab",
    "KOI8": "koi8_r",
    "KOI8R": "koi8_r",
    "KOI8U": "koi8_u",
    "SHIFT_JIS_2004": "shift_jis_2004",
    "SJIS": "cp932",
    "SQL_ASCII": "ascii",
    "UHC": "cp949",
    "UNICODE": "utf_8",
    "UTF8": "utf_8",
}
CODECS |= {f"ISO_8859_{part}": f"iso8859_{part}" for part in (5, 6, 7, 8)}
CODECS |= {f"LATIN{number}": f"iso8859_{part}" for number, part in enumerate((1, 2, 3, 4, 9, 10, 13, 14, 15, 16), 1)}
CODECS |= {f"WIN{page}": f"cp{page}" for page in (866, 874, *range(1250, 1259))}

# In these, the second byte of a character can look like a backslash.
AMBIGUOUS = {b"BIG5", b"GB18030", b"GBK", b"JOHAB", b"SHIFT_JIS_2004", b"SJIS", b"UHC"}


def codec(name: bytes) -> str:
    """Returns a codec for the texts of messages."""
    return CODECS.get(name.decode("ascii", "replace"), "ascii")
