"""The middle tier. Every page names the versions of the proxy, the application and the database."""
import os, signal, sys, threading, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import psycopg2

RECONNECT_DELAY_S = 3
setting = os.environ.get
lock = threading.Lock()
connection = None
reconnect_at = 0


def connect():
    password = setting("PASSWORD") or open("/run/secrets/password").read()
    new = psycopg2.connect(host="db", user="shop", password=password, connect_timeout=2, tcp_user_timeout=2000)
    new.autocommit = True
    return new


def database_version():
    """Like a connection pool, it notices a restart at the next query, and then backs off."""
    global connection, reconnect_at
    with lock:
        if not connection:
            if time.monotonic() < reconnect_at:
                raise psycopg2.OperationalError("waiting to reconnect")
            connection = connect()
        try:
            cursor = connection.cursor()
            cursor.execute(f"SELECT current_setting('cluster_name'), count(*) FROM {setting('TABLE', 'pg_am')}")
            return cursor.fetchone()[0]
        finally:
            if connection.closed:
                connection, reconnect_at = None, time.monotonic() + RECONNECT_DELAY_S


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        time.sleep(int(setting("RESPONSE_DELAY_S", 0)))
        try:
            body = f"proxy={self.headers['Proxy-Version']} app={setting('VERSION')} db={database_version()}"
            status = int(setting("STATUS", 200))
        except psycopg2.Error as error:
            status, body = 500, str(error)
        self.send_response(status)
        self.send_header("Content-Length", len(body))
        self.end_headers()
        self.wfile.write(body.encode())


# `app.py TABLE` is a migration.
if sys.argv[1:]:
    connect().cursor().execute(f"CREATE TABLE {sys.argv[1]} ()")
    sys.exit()

# A stopping task keeps serving its open connections, as a graceful shutdown does.
signal.signal(signal.SIGTERM, lambda *_: (time.sleep(int(setting("STOP_DELAY_S", 0))), os._exit(0)))
time.sleep(int(setting("LISTEN_DELAY_S", 0)))
server = ThreadingHTTPServer((setting("ADDRESS", ""), int(setting("PORT", 8000))), Handler)
open("/started", "w").close()
server.serve_forever()
