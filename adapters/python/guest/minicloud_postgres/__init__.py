"""What psycopg and psycopg2 need in place of libpq and of their native extensions.

`wire` is the client of the protocol. `pq` presents it to psycopg 3, and `extension` presents it to psycopg2.
`builder/postgres.py` connects them with the packages of a project.
"""
