"""Uses the packages that the build converts or compiles. `/check` fails with a traceback, or answers "ok"."""

from datetime import date

import jsonschema
import langdetect
from fastapi import FastAPI
from pydantic import BaseModel, EmailStr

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
    assert not jsonschema.Draft202012Validator({"$ref": "#/$defs/a", "$defs": {"a": {"type": "string"}}}).is_valid(1)
    assert langdetect.detect("Dieser Satz ist ganz sicher auf Deutsch geschrieben.") == "de"
    return "ok"
