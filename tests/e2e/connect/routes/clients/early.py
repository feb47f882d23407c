"""Responses that are complete before the upload is."""
import h2.events

from node import Http2, check, head, response, send

PIECE = bytes(16_000)


def http1(host):
    connection = send(head("POST /unread", "content-length: 4000000", host=host) + PIECE * 10)
    return response(connection).read()


def http2(host):
    """The stream must stay open for more than one window of data."""
    client = Http2()
    stream = client.request("POST", "/unread", host=host)
    client.send_data(stream, PIECE)
    body = client.data()

    for _ in range(50):
        while client.local_flow_control_window(stream) < len(PIECE):
            client.wait_for(h2.events.WindowUpdated)
        client.send_data(stream, PIECE)
    return body


for upload in [http1, http2] * 3:
    check(upload("web.localhost"), b"web-1 /unread")
    check(upload("h2c.localhost"), b"web-1 /unread")
    check(upload("none.localhost"), b"no such route\n")
