# SPDX-License-Identifier: Apache-2.0
"""Simulates slow disks, and disks that lose power, for processes that are started meanwhile, by a
preloaded library."""

import contextlib
import glob
import os
import shutil
import subprocess
import tempfile

# A sync only waits; without end while a certain file exists.
SYNC = """
#include <unistd.h>
int fdatasync(int file) {
  (void)file;
  while (access("%s", F_OK) == 0) usleep(1000);
  return usleep(%d);
}
"""
# A sync finds no room while a certain file exists, as on a volume that is provisioned thinly.
FULL = """
#include <errno.h>
#include <unistd.h>
int fdatasync(int file) {
  (void)file;
  return access("%s", F_OK) == 0 ? (errno = ENOSPC, -1) : usleep(%d);
}
"""
# A read waits first, while a certain file exists.
READ = """
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <unistd.h>
ssize_t pread64(int file, void* bytes, size_t size, off_t at) {
  if (access("%s", F_OK) == 0) usleep(%d);
  return syscall(SYS_pread64, file, bytes, size, at);
}
ssize_t pread(int file, void* bytes, size_t size, off_t at) {
  return pread64(file, bytes, size, at);
}
"""
# A sync of a log waits, and then brings a copy up to date: what the medium has. The zeros that a
# log replaces (write_ahead_log.h) lie in its last 320 KiB.
VOLATILE = """
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/sendfile.h>
#include <unistd.h>
int fdatasync(int file) {
  char link[64], path[4096] = {0};
  sprintf(link, "/proc/self/fd/%%d", file);
  ssize_t length = readlink(link, path, sizeof path - 16);
  if (length < 4 || strcmp(path + length - 4, ".wal") != 0) return 0;
  usleep(%d);
  int from = open(link, O_RDONLY);
  int to = open(strcat(path, ".synced"), O_WRONLY | O_CREAT, 0644);
  flock(to, LOCK_EX);
  off_t size = lseek(from, 0, SEEK_END), at = lseek(to, 0, SEEK_END);
  at = (at < size ? at : size) - (400 << 10);
  at = lseek(to, at < 0 ? 0 : at, SEEK_SET);
  while (at < size && sendfile(to, from, &at, size - at) > 0) {}
  return ftruncate(to, size) | close(from) | close(to);
}
int fsync(int file) { return fdatasync(file); }
"""


@contextlib.contextmanager
def preloaded(source, folder):
    library = os.path.join(folder, "slow_disk.so")
    words = ["cc", "-shared", "-fPIC", "-x", "c", "-", "-o", library]
    subprocess.run(words, input=source, text=True, check=True)
    # A sanitizer wants to be the first library.
    set_meanwhile = {"LD_PRELOAD": library, "ASAN_OPTIONS": "verify_asan_link_order=0"}
    before = {name: os.environ.get(name) for name in set_meanwhile}
    os.environ.update(set_meanwhile)
    try:
        yield
    finally:
        for name, value in before.items():
            if value is None:
                del os.environ[name]
            else:
                os.environ[name] = value


@contextlib.contextmanager
def switched(source, wait_ms):
    with tempfile.TemporaryDirectory() as folder:
        switch = os.path.join(folder, "switch")
        with preloaded(source % (switch, wait_ms * 1000), folder):
            yield switch


def slow_syncs(sync_ms):
    """Gives the name of a file: no sync ends while it exists."""
    return switched(SYNC, sync_ms)


def full_at_syncs():
    """Gives the name of a file: syncs fail while it exists."""
    return switched(FULL, 0)


def slow_reads(read_ms):
    """Gives the name of a file: reads are slow while it exists."""
    return switched(READ, read_ms)


@contextlib.contextmanager
def volatile_logs(sync_ms):
    """For lose_power()."""
    with tempfile.TemporaryDirectory() as folder, preloaded(VOLATILE % (sync_ms * 1000), folder):
        yield


def lose_power(storage_path):
    """The logs of a process that has ended lose all that it has not synced."""
    for log in glob.glob(storage_path + "/db/*.wal"):
        shutil.copyfile(log + ".synced" if os.path.exists(log + ".synced") else os.devnull, log)
