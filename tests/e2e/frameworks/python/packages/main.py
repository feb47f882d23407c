"""Uses the packages that the build converts or compiles. `/check` fails with a traceback, or answers "ok"."""

import io
import os
from datetime import date

import argon2
import bcrypt
import jsonschema
import langdetect
from fastapi import FastAPI
from PIL import Image
from pydantic import BaseModel, EmailStr

# The native builds of both packages have made these hashes.
BCRYPT = b"$2b$04$Y2Hrp4NjUmaVzJ.VU08Zzeo58YBID/UXB86wpAYTeoATqOVMN5zk2"
ARGON2 = "$argon2id$v=19$m=1024,t=3,p=4$dzFR5Jc9X3+9HLZ1q4l5EA$Ijz++/PBf9bRpJ42niWCQVTBWUVDqKtxWHlLax7dT04"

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
    check_passwords()
    check_images()
    assert not jsonschema.Draft202012Validator({"$ref": "#/$defs/a", "$defs": {"a": {"type": "string"}}}).is_valid(1)
    assert langdetect.detect("Dieser Satz ist ganz sicher auf Deutsch geschrieben.") == "de"
    return "ok"


def check_passwords():
    assert bcrypt.checkpw(b"milk\0tea", BCRYPT)
    assert argon2.PasswordHasher().verify(ARGON2, "milk")

    assert not bcrypt.checkpw(b"milk\0", bcrypt.hashpw(b"milk\0tea", bcrypt.gensalt(4)))
    assert fails(argon2.exceptions.VerifyMismatchError, argon2.PasswordHasher().verify, ARGON2, "tea")


def check_images():
    for kind in ("PNG", "JPEG"):
        Image.new("RGB", (64, 48), "red").save(file := io.BytesIO(), kind)
        small = Image.open(file).resize((8, 6))
        assert [round(band.getextrema()[0], -1) for band in small.split()] in ([250, 0, 0], [260, 0, 0])

    # Pillow passes this file to one call of `write`.
    Image.frombytes("RGB", (512, 512), os.urandom(512 * 512 * 3)).save("/tmp/noise.jpg", quality=100, optimize=True)
    assert Image.open("/tmp/noise.jpg").load()

    # libjpeg reports a missing table with longjmp. Many jumps would use up the stack if each one left its frames there.
    broken = file.getvalue().replace(b"\xff\xdb", b"\xff\xe5")
    for _ in range(5000):
        assert fails(OSError, Image.open(io.BytesIO(broken)).load)
    assert Image.open(file).load()


def fails(kind, function, *arguments):
    try:
        function(*arguments)
    except kind:
        return True
    return False
