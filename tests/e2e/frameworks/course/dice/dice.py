import secrets
import time

from flask import Flask

app = Flask(__name__)


@app.get("/")
def name():
    return "dice"


@app.get("/throw")
def throw():
    time.sleep(0.1)
    return str(1 + secrets.randbelow(6))
