# SPDX-License-Identifier: Apache-2.0
"""Certificates for the tests of TLS, made by the openssl program in a folder that lasts as long as
the authority object.
"""

import os
import shutil
import ssl
import subprocess
import tempfile

CURVE = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]


class Authority:
    """Signs certificates for 127.0.0.1."""

    def __init__(self, name):
        self.folder = tempfile.mkdtemp(prefix="dyno-tls-")
        usage = "-addext", "keyUsage=critical,keyCertSign,cRLSign", "-days", "2"
        self.cert, self.key = self._make(name, "basicConstraints=critical,CA:TRUE", [], *usage)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        shutil.rmtree(self.folder, ignore_errors=True)

    def path(self, name):
        return os.path.join(self.folder, name)

    def issue(self, name, *uris, days=2):
        """The paths of a certificate and of its key."""
        signed = ["-CA", self.cert, "-CAkey", self.key, "-days", str(days)]
        return self._make(name, "basicConstraints=critical,CA:FALSE", uris, *signed)

    def _make(self, name, extension, uris, *words):
        cert, key = self.path(name + ".pem"), self.path(name + ".key")
        command = ["openssl", "req", "-x509", *CURVE, "-keyout", key, "-out", cert]
        names = ",".join(["IP:127.0.0.1", *("URI:" + uri for uri in uris)])
        command += ["-subj", "/CN=" + name, "-addext", "subjectAltName=" + names]
        command += ["-addext", extension, *words]
        subprocess.run(command, check=True, capture_output=True)
        return cert, key

    def context(self, shown=None):
        """For a client that trusts this authority, and shows a certificate if it has one."""
        context = ssl.create_default_context(cafile=self.cert)
        context.verify_flags |= ssl.VERIFY_X509_STRICT  # The default since Python 3.13.
        if shown:
            context.load_cert_chain(*shown)
        return context
