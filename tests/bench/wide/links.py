"""Clients that cost little. Each sends encoded requests, and reads the replies in a second step."""

import json
import re
import socket
import struct

from catalog import need


class Link:
    def __init__(self, port):
        self.socket, self.rest = socket.create_connection(("127.0.0.1", port)), b""
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVTIMEO, struct.pack("ll", 120, 0))

    def send(self, data):
        self.socket.sendall(data)

    def more(self):
        self.rest += self.socket.recv(120_000) or need(False, "the server has closed the connection")

    def take(self, count):
        while len(self.rest) < count:
            self.more()
        taken, self.rest = self.rest[:count], self.rest[count:]
        return taken

    def until(self, end):
        while (at := self.rest.find(end)) < 0:
            self.more()
        return self.take(at + len(end))

    def call(self, data, count=1):
        self.send(data)
        return self.read(count)


class Parsed(Link):
    """Runs a command, and returns its reply."""

    def __call__(self, *words):
        return self.call(encode(words))

    def read(self, count=1):
        line = self.until(b"\r\n")[:-2].decode()
        if line in ("*-1", "$-1"):
            return None
        if line[0] == "*":
            return [self.read() for _ in range(int(line[1:]))]
        if line[0] == "$":
            return self.take(int(line[1:]) + 2)[:-2].decode()
        return int(line[1:]) if line[0] == ":" else line


class Resp(Link):
    """Counts lines instead of parsing them. So no string may hold a line break, or start with one of `$*>%-`."""

    HEAD, ERROR = re.compile(rb"\n([*>%])(\d+)"), re.compile(rb"\n-[A-Z].*")

    def __init__(self, server, tls=None):
        super().__init__(server.tls if tls else server.port)
        self.server, self.owed = server, 0
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_hostname="localhost")

    def read(self, count=1):
        """Returns the last piece of the replies."""
        self.owed, lines = self.owed + count, b""
        while self.owed > 0:
            self.more()
            lines = b"\n" + self.take(self.rest.rfind(b"\n") + 1)
            need(not (error := self.ERROR.search(lines)), error and error[0].strip().decode())
            if self.server.heard is not None:
                self.server.heard += lines[1:]
            self.owed += sum(int(size) << (kind == b"%") for kind, size in self.HEAD.findall(lines))
            self.owed -= lines.count(b"\n") - 1 - lines.count(b"\n$") + lines.count(b"\n$-")
        return lines[1:]


class Http(Link):
    """Each body must hold `expected`."""

    def __init__(self, server, expected=""):
        super().__init__(server.http)
        self.expected = expected.encode()

    def read(self, count=1):
        head, body = self.until(b"\r\n\r\n").lower(), b""
        if length := re.search(rb"content-length: (\d+)", head):
            body = self.take(int(length[1]))
        while b"chunked" in head and (piece := self.take(int(self.until(b"\r\n"), 16) + 2)[:-2]):
            body += piece
        need(head[9:10] == b"2" and b'{"error"' not in body and self.expected in body, head[:12] + body[:300])
        return body


class Grpc(Link):
    """The calls of one method. Those in flight must fit the first window of HTTP/2, and each must fit one frame."""

    def __init__(self, server, method, expected=""):
        super().__init__(server.http)
        self.expected = expected.encode()
        headers = {":path": method, ":authority": "127.0.0.1", "content-type": "application/grpc", "te": "trailers"}
        self.headers = b"\x83\x86" + b"".join(
            b"\x40%c%s%c%s" % (len(n), n.encode(), len(v), v.encode()) for n, v in headers.items()
        )
        self.stream, self.messages = -1, 0
        window = struct.pack(">I", 0x7FFF0000)
        self.socket.sendall(
            b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + self.frame(4, 0, 0, b"\0\4" + window) + self.frame(8, 0, 0, window)
        )

    @staticmethod
    def frame(kind, flags, stream, data):
        return struct.pack(">IBI", len(data) << 8 | kind, flags, stream) + data

    def send(self, message, is_last=True):
        self.stream += 2
        data = self.frame(0, int(is_last), self.stream, struct.pack(">BI", 0, len(message)) + message)
        self.socket.sendall(self.frame(1, 4, self.stream, self.headers) + data)
        self.headers = b"\x83\x86\xc1\xc0\xbf\xbe"  # the same, from the table

    def read(self, count=1, is_stream=False):
        body = b""
        while count:
            head, flags, _ = struct.unpack(">IBI", self.take(9))
            kind, data = head & 255, self.take(head >> 8)
            need(kind not in (3, 7), "the server has reset a call")
            if kind in (4, 6) and not flags & 1:
                self.socket.sendall(self.frame(kind, 1, 0, data if kind == 6 else b""))
            elif kind == 0 and data:
                body, self.messages, count = body + data, self.messages + 1, count - is_stream
            elif kind == 1 and flags & 1:
                need(self.messages, f"a call has failed: {data}")
                self.messages, count = self.messages - 1, count - 1
        need(self.expected in body, body[:300])
        return body[5:]


def encode(command, number=0):
    """A command is a text with spaces or a list. In a text, `#` stands for `number`."""
    words = command.replace("#", str(number)).split() if isinstance(command, str) else command
    words = [word if isinstance(word, bytes) else str(word).encode() for word in words]
    return b"*%d\r\n" % len(words) + b"".join([b"$%d\r\n%s\r\n" % (len(word), word) for word in words])


def request(method, path, body="", *headers):
    if not isinstance(body, str):
        body, headers = json.dumps(body), (*headers, "Content-Type: application/json")
    return "\r\n".join(
        [f"{method} {path} HTTP/1.1", "Host: 127.0.0.1", *headers, f"Content-Length: {len(body)}", "", body]
    ).encode()


def proto(*fields):
    """A protobuf message of (number, value) pairs."""

    def varint(number):
        return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + varint(number >> 7)

    def field(number, value):
        value = value.encode() if isinstance(value, str) else value
        return (
            varint(number << 3) + varint(value)
            if isinstance(value, int)
            else varint(number << 3 | 2) + varint(len(value)) + value
        )

    return b"".join(field(*pair) for pair in fields)


def msgpack(value):
    """Of short lists, maps and texts, and of natural numbers."""
    if isinstance(value, (list, dict)):
        parts = [part for pair in value.items() for part in pair] if isinstance(value, dict) else value
        return struct.pack(">BH", 0xDE if isinstance(value, dict) else 0xDC, len(value)) + b"".join(map(msgpack, parts))
    return struct.pack(">BQ", 0xCF, value) if isinstance(value, int) else bytes([0xD9, len(value)]) + value.encode()
