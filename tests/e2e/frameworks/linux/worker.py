"""A WSGI application with a random key, an open file and an exit handler."""

import atexit
import os
import time

from flask import Flask, request

app = Flask(__name__)
key = os.urandom(8).hex()
journal = open(os.environ.get("JOURNAL", "/tmp/journal"), "a")  # noqa: SIM115
atexit.register(journal.write, "exit\n")


@app.get("/")
def index():
    journal.write("request\n")
    time.sleep(float(request.args.get("seconds", "0")))
    return key
