"""Format versions of the stores under node.data: a build that finds a newer format refuses to start and changes nothing."""
import contextlib
import ctypes
import ctypes.util
import os
import re
import unittest

from support import release_fixture as fixtures
from support.deployments import document
from support.harness import ROOT, Gateway, Process, binary, free_port
from support.serverless import command

ROCKSDB = ctypes.CDLL(ctypes.util.find_library("rocksdb"))
NEWER = 9


def call(name, *arguments, result=ctypes.c_void_p):
    """Calls a function of RocksDB's C interface whose last parameter is the error."""
    function, error = getattr(ROCKSDB, f"rocksdb_{name}"), ctypes.c_char_p()
    function.restype = result
    value = function(*arguments, ctypes.byref(error))
    assert not error.value, error.value
    return ctypes.c_void_p(value) if result is ctypes.c_void_p else value


def options(kind=""):
    function = getattr(ROCKSDB, f"rocksdb_{kind}options_create")
    function.restype = ctypes.c_void_p
    return ctypes.c_void_p(function())


@contextlib.contextmanager
def database(folder):
    path, count = os.fsencode(folder), ctypes.c_size_t()
    if not folder.exists():
        creating = options()
        ROCKSDB.rocksdb_options_set_create_if_missing(creating, 1)
        ROCKSDB.rocksdb_close(call("open", creating, path))
    names = call("list_column_families", options(), path, ctypes.byref(count))
    handles = (ctypes.c_void_p * count.value)()
    opened = call("open_column_families", options(), path, count.value, names, type(handles)(*[options()] * count.value), handles)
    try:
        yield opened
    finally:
        for handle in handles:
            ROCKSDB.rocksdb_column_family_handle_destroy(ctypes.c_void_p(handle))
        ROCKSDB.rocksdb_close(opened)


def put_record(key, value):
    def change(folder):
        with database(folder) as opened:
            call("put", opened, options("write"), key, ctypes.c_size_t(len(key)), value, ctypes.c_size_t(len(value)), result=None)
    return change


def get_record(folder, key):
    with database(folder) as opened:
        size = ctypes.c_size_t()
        value = call("get", opened, options("read"), key, ctypes.c_size_t(len(key)), ctypes.byref(size))
        return ctypes.string_at(value, size.value) if value else None


def replace_start(old, new):
    def change(file):
        content = file.read_bytes()
        assert content.startswith(old), content[:20]
        file.write_bytes(new + content.removeprefix(old))
    return change


# How a later release would mark each store, according to docs/reference/formats.md.
MAKE_NEWER = {
    "identity": replace_start(b"", b"format %d\n" % NEWER),
    "cluster-state": replace_start(b"tgf1", b"tgf%d" % NEWER),
    "api-keys": replace_start(b"", b"TGKEYS%d" % NEWER),
    "api-keys.journal": lambda file: file.write_bytes(b"TGKEYJ%d\n" % NEWER),
    "certificates": lambda file: file.write_bytes(b"TGCERTS%d" % NEWER),
    "secret-key": lambda file: file.write_bytes(b"format %d\n" % NEWER),
    "cluster-peers": lambda file: file.write_bytes(b"format %d\n" % NEWER),
    "node-name": lambda file: file.write_bytes(b"format %d\n" % NEWER),
    "cache-purges": replace_start(b"TGPURGE1", b"TGPURGE%d" % NEWER),
    "definitions": put_record(b"ledger", bytes([NEWER])),
    "control-plane": put_record(b"format", bytes([NEWER])),
    "uploads": put_record(b"format", bytes([NEWER])),
    "events": put_record(b"format", bytes([NEWER])),
    "usage": put_record(bytes(8), bytes([NEWER])),
    "metrics": put_record(b"\0", bytes([NEWER])),
    # As long as the record of a full cache.
    "cache": put_record(b"layout", bytes([NEWER]) + bytes(300)),
}


def snapshot(folder):
    return {path: (path.stat().st_mtime_ns, path.is_file() and path.read_bytes()) for path in [folder, *folder.rglob("*")]}


class Formats(unittest.TestCase):
    def gateway_on_old_data(self, clustered=True):
        gateway = Gateway(fixtures.settings(free_port(), clustered), files={"shop.json": document("other")})
        self.addCleanup(gateway.__exit__, None, None, None)
        gateway.write(gateway.config)
        fixtures.restore(fixtures.FIXTURES / "0.1.0", gateway)
        return gateway

    def test_a_newer_store_is_refused_and_nothing_changes(self):
        for name, make_newer in MAKE_NEWER.items():
            for clustered in (False, True):
                with self.subTest(name, clustered=clustered):
                    gateway = self.gateway_on_old_data(clustered)
                    data = gateway.folder / "var"
                    make_newer(data / name)
                    before = snapshot(data)
                    process = Process([binary(), "run", "--config", gateway.path], gateway.folder)
                    self.addCleanup(process.kill)
                    self.assertEqual(process.wait(), 1)
                    self.assertIn(f"{data / name} has format version {NEWER}", process.output)
                    self.assertEqual(snapshot(data), before)

    def test_a_backup_checks_only_the_stores_that_it_copies(self):
        gateway = self.gateway_on_old_data(clustered=False)
        data = gateway.folder / "var"
        for name in ("events", "metrics", "cache"):
            MAKE_NEWER[name](data / name)
        done = command("backup", "first.zip", folder=gateway.folder)
        self.assertEqual(done.returncode, 0, done.stderr)
        MAKE_NEWER["usage"](data / "usage")
        done = command("backup", "second.zip", folder=gateway.folder)
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"usage has format version {NEWER}", done.stderr)

    def test_stores_without_a_version_get_one_and_open_again(self):
        gateway = self.gateway_on_old_data()
        data = gateway.folder / "var"
        self.assertNotIn("format", (data / "identity").read_text())
        self.assertIsNone(get_record(data / "metrics", b"\0"))
        for _ in range(2):
            gateway.start()
            gateway.stop()
        self.assertRegex((data / "identity").read_text(), r"(?m)^format \d+$")
        self.assertEqual(get_record(data / "metrics", b"\0"), b"\1")

    def test_the_reference_lists_every_store_with_its_version(self):
        source = (ROOT / "Sources/Inputs/Config/Files/StoredFormat.swift").read_text()
        versions = dict(re.findall(r'StoredFormat\(\s*name: "([^"]+)", version: (\d+)', source))
        listed = dict(re.findall(r"(?m)^\| `([^`]+?)/?` \| (\d+) \|", (ROOT / "docs/reference/formats.md").read_text()))
        self.assertLessEqual(MAKE_NEWER.keys(), versions.keys())
        self.assertEqual({name: listed.get(name) for name in versions}, versions)
