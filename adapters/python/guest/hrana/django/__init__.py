"""The database backend of Django for the bundled image `sqlite`: `"ENGINE": "hrana.django"`.

It is Django's own backend for SQLite on another driver. That backend registers functions in Python, which a server cannot
call, so `rewrite` replaces each call with plain SQL.
"""
