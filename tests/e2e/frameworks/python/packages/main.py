"""Uses the packages that the build converts or compiles. `/check` fails with a traceback, or answers "ok"."""

import hashlib
import os
import tempfile
from datetime import date

import django
import images
import jiter
import jsonschema
import langdetect
import msgspec
import passwords
from django.conf import settings
from fastapi import FastAPI
from pydantic import BaseModel, EmailStr

settings.configure(USE_I18N=False)
django.setup()
app = FastAPI()


class Order(BaseModel):
    buyer: EmailStr
    day: date
    count: int


@app.post("/orders")
def order(order: Order) -> Order:
    return order


@app.get("/check")
def check() -> str:
    passwords.check()
    images.check()
    check_large_transfers()
    assert not os.path.exists("") and not os.access("", os.R_OK)

    numbers = [0.1, 1e-300, 1.7976931348623157e308, 123456.789e22]
    assert msgspec.json.decode(msgspec.json.encode(numbers), type=list[float]) == numbers
    assert jiter.from_json(repr(numbers).encode()) == numbers
    assert not jsonschema.Draft202012Validator({"$ref": "#/$defs/a", "$defs": {"a": {"type": "string"}}}).is_valid(1)
    assert langdetect.detect("Dieser Satz ist ganz sicher auf Deutsch geschrieben.") == "de"
    return "ok"


def check_large_transfers() -> None:
    """The node transfers much less in one call."""
    data = hashlib.shake_128().digest(1_000_001)
    with tempfile.NamedTemporaryFile(buffering=0) as file:
        descriptor, size = file.fileno(), len(data)
        assert file.write(data) == os.write(descriptor, data) == os.pwrite(descriptor, data, 2 * size) == size
        assert os.pread(descriptor, 4 * size, 0) == 3 * data

        file.seek(0)
        assert file.readinto(buffer := bytearray(size)) == size
        assert buffer == file.read(size) == os.read(descriptor, 2 * size) == data
