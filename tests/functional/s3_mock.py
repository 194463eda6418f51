"""An S3 server with the bucket "bucket", for the key "key" with the secret "secret". `modes` turn on the odd ways of real servers."""

import base64
import calendar
import contextlib
import hashlib
import hmac
import http.server
import re
import threading
import time
from urllib.parse import parse_qsl, quote, unquote
from xml.sax.saxutils import escape

CREDENTIALS = "[default]\naws_access_key_id = key\naws_secret_access_key = secret\n"
UPLOAD_ID, SESSION_TOKEN, PART_BYTES_MIN = "a+b/c", "session/token=", 5 << 20


class Store:
    """`faults`: (method, names in the query...) -> a status, once. `hidden`: what a bucket with versioning keeps of deleted objects."""

    def __init__(self, *modes):
        self.modes, self.objects, self.uploads, self.faults, self.deleted, self.hidden = set(modes), {}, {}, {}, [], {}

    def now(self):
        return time.time() + 7200 * ("skewed" in self.modes)

    def keep(self, key, content):
        if "flips" in self.modes:
            content = content[:-1] + bytes([content[-1] ^ 1])
        if "forgets" not in self.modes:
            self.objects[key] = content[:-1] if "truncates" in self.modes else content


def refusal(status, code, more="", **headers):
    return status, f"<Error><Code>{code}</Code><Message>the mock says so</Message>{more}</Error>".encode(), headers


def element(name, **children):
    return f"<{name}>{''.join(f'<{child}>{escape(str(text))}</{child}>' for child, text in children.items())}</{name}>"


class Handler(http.server.BaseHTTPRequestHandler):
    """Of a server whose attribute `store` is a Store."""

    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def do_GET(self):
        self.store, body = self.server.store, self.rfile.read(int(self.headers.get("Content-Length", 0)))
        path, _, text = self.path.partition("?")
        query = dict(parse_qsl(text, keep_blank_values=True))
        key = unquote(path).removeprefix("/" if "by-host" in self.store.modes else "/bucket").lstrip("/")
        status, reply, headers = self.check(path, query, body) or (self.serve_object(key, query, body) if key else self.serve_bucket(query))
        self.send_response_only(status)
        for name, value in {"Content-Length": len(reply), "Date": self.date_time_string(self.store.now()), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply)

    do_PUT = do_POST = do_DELETE = do_GET

    def handle(self):
        with contextlib.suppress(OSError):  # boards restart
            super().handle()

    def check(self, path, query, body):
        modes, stamp = self.store.modes, self.headers["x-amz-date"]
        if "web-page" in modes:
            return 200, b"<!doctype html><p>Please sign in", {}
        if "login-proxy" in modes and not self.headers["Host"].startswith("other."):
            return 302, b"", {"Location": f"http://other.example:{self.server.server_address[1]}{self.path}"}
        if "redirects" in modes and not self.headers["Host"].startswith("other."):
            return refusal(307, "TemporaryRedirect", Location=f"http://other.example:{self.server.server_address[1]}{self.path}")
        found = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=(\w+)/(\S+),SignedHeaders=(\S+),Signature=(\w+)", self.headers["Authorization"])
        user, scope, signed, signature = found.groups()
        if user != "key" or self.headers["x-amz-security-token"] != (SESSION_TOKEN if "temporary-key" in modes else None):
            return refusal(403, "InvalidAccessKeyId")
        region = "garage" if "region" in modes else "us-east-1"
        if scope != f"{stamp[:8]}/{region}/s3/aws4_request":
            return refusal(400, "AuthorizationHeaderMalformed", f"<Region>{region}</Region>")
        if abs(calendar.timegm(time.strptime(stamp, "%Y%m%dT%H%M%SZ")) - self.store.now()) > 900:
            return refusal(403, "RequestTimeTooSkewed")
        names = sorted(name for name in map(str.lower, self.headers) if name in ("host", "content-md5") or name.startswith("x-amz-"))
        canonical = "\n".join([self.command, path, "&".join(f"{name}={quote(query[name], safe='')}" for name in sorted(query)),
                               *(f"{name}:{self.headers[name]}" for name in names), "", signed, hashlib.sha256(body).hexdigest()])
        digest = b"AWS4secret"
        for part in (*scope.split("/"), f"AWS4-HMAC-SHA256\n{stamp}\n{scope}\n{hashlib.sha256(canonical.encode()).hexdigest()}"):
            digest = hmac.digest(digest, part.encode(), "sha256")
        if signature != digest.hex() or query.get("uploadId", UPLOAD_ID) != UPLOAD_ID:
            return refusal(403, "SignatureDoesNotMatch")
        if self.command == "PUT" and self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(body).digest()).decode():
            return refusal(400, "InvalidRequest")  # as with Object Lock
        status = self.store.faults.pop((self.command, *query), None)
        return status and refusal(status, "Planted")

    def serve_bucket(self, query):
        store, prefix = self.store, query["prefix"]
        if "uploads" in query:
            return 200, "".join(element("Upload", Key=key, UploadId=UPLOAD_ID) for key in store.uploads).encode(), {}
        if "versions" in query:
            return 200, "".join(element("Version" if version == "data" else "DeleteMarker", Key=key, VersionId=version)
                                for key, version in store.hidden if key.startswith(prefix)).encode(), {}
        if "no-list" in store.modes:
            return refusal(403, "AccessDenied")
        keys = [key for key in sorted(store.objects) if key.startswith(prefix) and "&+" + key > query.get("continuation-token", "")]
        page = keys[:2] if "pages" in store.modes else keys
        text = "".join(element("Contents", Key=key, Size=len(store.objects[key])) for key in page)
        if page != keys:
            text += f"<IsTruncated>true</IsTruncated><NextContinuationToken>&amp;+{page[-1]}</NextContinuationToken>"
        return 200, f"<ListBucketResult>{text}</ListBucketResult>".encode(), {}

    def serve_object(self, key, query, body):
        store, tag = self.store, {"ETag": f'"{hashlib.md5(body).hexdigest()}"'}
        match self.command, *query:
            case "GET", *_:
                return self.read(key)
            case ("PUT",):
                store.keep(key, body)
            case "POST", "uploads":
                store.uploads[key] = {}
                return 200, f"<UploadId>{UPLOAD_ID}</UploadId>".encode(), {}
            case "PUT", "partNumber", "uploadId":
                store.uploads[key][query["partNumber"], tag["ETag"]] = body
            case "POST", "uploadId":
                sent = store.uploads.pop(key)
                parts = [sent[each] for each in re.findall(r'<PartNumber>(\d+)</PartNumber><ETag>("\w+")', body.decode())]
                assert min(map(len, parts[:-1])) >= PART_BYTES_MIN
                store.keep(key, b"".join(parts))
                return 200, b"<CompleteMultipartUploadResult/>", {}
            case "DELETE", "uploadId":
                del store.uploads[key]
            case "DELETE", "versionId":
                return self.delete_version(key, query["versionId"])
            case ("DELETE",):
                return self.delete(key)
        return 200, b"", tag

    def read(self, key):
        if "no-read" in self.store.modes:
            return refusal(403, "AccessDenied")
        if key not in self.store.objects:
            return refusal(404, "NoSuchKey")
        content, (first, last) = self.store.objects[key], map(int, re.findall(r"\d+", self.headers["Range"]))
        piece = content[first:last + 1]
        status = 200 if "range-as-200" in self.store.modes else 206
        return status, piece, {"ETag": '"1"', "Content-Range": f"bytes {first}-{first + len(piece) - 1}/{len(content)}"}

    def delete(self, key):
        store = self.store
        if "no-delete" in store.modes:
            return refusal(403, "AccessDenied")
        store.deleted.append(store.objects.pop(key, b""))
        if "versioned" not in store.modes:
            return 204, b"", {}
        store.hidden |= {(key, "data"): store.deleted[-1], (key, "marker"): b""}
        return 204, b"", {"x-amz-delete-marker": "true", "x-amz-version-id": "marker"}

    def delete_version(self, key, version):
        store = self.store
        if version == "data" and "locked" in store.modes:
            return refusal(403, "AccessDenied")
        del store.hidden[key, version]
        if (key, "data") in store.hidden:
            store.objects[key] = store.hidden.pop((key, "data"))
        return 204, b"", {}


def serve(t, address, store, port=9000):
    """Until the test ends. Returns the store."""
    server = t.cleanups.enter_context(http.server.ThreadingHTTPServer((address, port), Handler))
    server.store = store
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    t.cleanups.callback(server.shutdown)
    return store
