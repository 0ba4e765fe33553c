"""quick_repository.py DIRECTORY PASSWORD - creates an empty restic repository whose key is cheap to derive.

`restic init` chooses a key that costs half a second in every later run of restic.
"""
import base64
import hashlib
import json
import os
import subprocess
import sys
from pathlib import Path


def aes(mode, key, data, *more):
    command = ["openssl", "enc", mode, "-K", key.hex(), *more]
    return subprocess.run(command, input=data, stdout=subprocess.PIPE, check=True).stdout


def seal(key, value):
    """AES-256-CTR and Poly1305-AES, with the 64 bytes of `key`."""
    nonce = os.urandom(16)
    sealed = aes("-aes-256-ctr", key[:32], json.dumps(value).encode(), "-iv", nonce.hex())
    r = int.from_bytes(key[48:], "little") & 0x0FFFFFFC0FFFFFFC0FFFFFFC0FFFFFFF
    tag = 0
    for at in range(0, len(sealed), 16):
        tag = (tag + int.from_bytes(sealed[at:at + 16] + b"\1", "little")) * r % (2**130 - 5)
    tag += int.from_bytes(aes("-aes-128-ecb", key[32:48], nonce, "-nopad"), "little")
    return nonce + sealed + (tag % 2**128).to_bytes(16, "little")


def text(data):
    return base64.b64encode(data).decode()


directory, password = Path(sys.argv[1]), sys.argv[2].encode()
for name in ("data", "index", "keys", "locks", "snapshots"):
    (directory / name).mkdir(parents=True)
master, salt = os.urandom(64), os.urandom(64)
secret = {"encrypt": text(master[:32]), "mac": {"k": text(master[32:48]), "r": text(master[48:])}}
data = seal(hashlib.scrypt(password, salt=salt, n=16, r=8, p=1, dklen=64), secret)
file = json.dumps({"kdf": "scrypt", "N": 16, "r": 8, "p": 1, "salt": text(salt), "data": text(data)}).encode()
(directory / "keys" / hashlib.sha256(file).hexdigest()).write_bytes(file)
config = {"version": 1, "id": os.urandom(32).hex(), "chunker_polynomial": "3da3358b4dc173"}
(directory / "config").write_bytes(seal(master, config))
