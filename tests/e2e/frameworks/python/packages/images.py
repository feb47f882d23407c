"""Pillow, also behind Django's `ImageField`."""

import io
import os
from unittest import TestCase

from django import forms
from django.core.files.uploadedfile import SimpleUploadedFile
from PIL import Image, ImageCms, ImageFont, PdfParser, features

expect = TestCase().assertRaisesRegex


def check() -> None:
    check_uploads()
    check_large_files()
    check_damaged_files()
    check_missing_features()


def encoded(kind: str) -> bytes:
    Image.new("RGB", (64, 48), "red").save(file := io.BytesIO(), kind)
    return file.getvalue()


def check_uploads() -> None:
    for kind in ("gif", "jpeg", "png"):
        upload = forms.ImageField().clean(SimpleUploadedFile(f"red.{kind}", encoded(kind)))
        assert upload.content_type == f"image/{kind}"

        image = Image.open(upload)
        image.thumbnail((8, 8))
        red, green, blue = image.convert("RGB").getpixel((4, 3))
        assert image.size == (8, 6) and red > 250 and green + blue < 5

    expect(forms.ValidationError, "valid image", forms.ImageField().clean, SimpleUploadedFile("a.png", b"text"))


def check_large_files() -> None:
    """With `optimize`, Pillow passes the whole file to one call of `write`."""
    noise = Image.frombytes("RGB", (512, 512), os.urandom(512 * 512 * 3))
    for target in ("/tmp/noise.jpg", expected := io.BytesIO()):
        noise.save(target, "JPEG", quality=100, optimize=True)
    with open("/tmp/noise.jpg", "rb") as file:
        assert file.read() == expected.getvalue()

    for append in (False, True):
        noise.save("/tmp/noise.pdf", append=append)
    with PdfParser.PdfParser("/tmp/noise.pdf") as document:
        assert len(document.pages) == 2


def check_damaged_files() -> None:
    """libjpeg reports a missing table with longjmp. Many jumps would use up the stack if they left their frames."""
    broken = encoded("jpeg").replace(b"\xff\xdb", b"\xff\xe5")
    for _ in range(5000):
        expect(OSError, "broken data", Image.open(io.BytesIO(broken)).load)
    assert Image.open(io.BytesIO(encoded("jpeg"))).load()


def check_missing_features() -> None:
    assert not any(map(features.check, ("webp", "freetype2", "littlecms2")))
    expect(KeyError, "has no WebP", encoded, "webp")
    expect(ImportError, "has no TrueType fonts", ImageFont.load_default, 20)
    expect((ImportError, ImageCms.PyCMSError), "has no colour management", ImageCms.createProfile, "sRGB")
