#!/usr/bin/env python3
"""Encrypts and decrypts the datagrams of this folder, from docs/protocol.md alone.

After a change of the format, edit the fields in the files, and regenerate the datagrams with --write.

XChaCha20-Poly1305 is libsodium's (PyNaCl); Ascon-AEAD128 is written out below from NIST SP 800-232.
"""

import json
import pathlib
import struct
import sys

from nacl.bindings import (
    crypto_aead_xchacha20poly1305_ietf_decrypt as xchacha_decrypt,
    crypto_aead_xchacha20poly1305_ietf_encrypt as xchacha_encrypt,
)
from nacl.exceptions import CryptoError

MESSAGE, REQUEST, REPLY, DOCUMENT = 0, 1, 2, 3

# The fields of each kind of message. An optional one has a question mark.
BODIES = {
    "Heartbeat": ["sent", "echo?"],
    "HeartbeatReply": ["echo?", "sent", "promise", "available"],
    "RequestPreVote": ["round"],
    "RequestPreVoteReply": ["round", "verdict", "sent"],
    "RequestVote": ["released_term?"],
    "RequestVoteReply": ["verdict", "sent"],
    "TimeoutNow": ["echo?"],
    "CompareDocuments": [],
}
VERDICTS = ["Granted", "LeaderHeard", "JustStarted", "StaleTerm", "AlreadyVoted", "OldDocument"]
KINDS = ["Voter", "Witness", "Observer", "JoiningVoter", "JoiningWitness", "NonMember"]


# Header and plaintext


def header(vector, suite):
    sender, receiver = vector["sender"], vector["receiver"]
    head = bytes([suite << 4 | vector["kind"], vector["key_id"]])
    head += struct.pack("<HH", sender["id"], receiver["id"])
    head += bytes.fromhex(vector["cluster"])[:2]
    head += struct.pack("<III", sender["session"], receiver["session"], vector["counter"])
    if vector["kind"] in (REQUEST, REPLY):
        head += bytes.fromhex(sender["salt"]) + struct.pack("<II", sender["boot"], vector["answers"])
    return head


def plaintext(vector):
    if vector["kind"] == MESSAGE:
        message = vector["message"]
        ((name, fields),) = variant(message["body"])
        encoded = varint(message["term"]) + version(message["document"]) + varint(list(BODIES).index(name))
        for field in BODIES[name]:
            value = fields[field.rstrip("?")]
            if field.endswith("?"):
                encoded += bytes([value is not None])
            if value is not None:
                encoded += verdict(value) if field == "verdict" else varint(value)
        return encoded
    if vector["kind"] == DOCUMENT:
        document, value = vector["document"], bytes.fromhex(vector["document"]["value"])
        others = b"".join(map(member, document["others"]))
        encoded = version(document["version"]) + varint(document["origin"]) + member(document["own"])
        return encoded + varint(len(document["others"])) + others + varint(len(value)) + value
    handshake = vector["handshake"]
    known = handshake["known"]
    return (
        struct.pack("<BI", handshake["wants_reply"], handshake["members_digest"])
        + bytes.fromhex(known["salt"])
        + struct.pack("<IIQ", known["boot"], known["session"], handshake["voted_term"])
    )


def variant(value):
    """Returns [(name, fields)] of an enum variant. A unit variant has no fields."""
    return [(value, {})] if isinstance(value, str) else value.items()


def verdict(value):
    """Encodes the number of the verdict, followed by a time for LeaderHeard."""
    ((name, fields),) = variant(value)
    return varint(VERDICTS.index(name)) + b"".join(map(varint, fields.values()))


def version(value):
    return varint(value["term"]) + varint(value["number"])


def member(value):
    return struct.pack("<HBB", value["id"], KINDS.index(value["kind"]), value["priority"])


def varint(number):
    """Encodes seven bits per byte, the lowest first. The high bit means that more follow. A boolean is 0 or 1."""
    low, rest = number & 0x7F, number >> 7
    return bytes([low | 0x80]) + varint(rest) if rest else bytes([low])


def nonce(vector):
    sender = vector["sender"]
    return (
        bytes.fromhex(sender["salt"])
        + struct.pack("<IHH", sender["boot"], sender["id"], vector["receiver"]["id"])
        + struct.pack("<II", sender["session"], vector["counter"])
    )


def associated(vector, head):
    receiver = vector["receiver"]
    ends = bytes(12) if vector["kind"] == REQUEST else bytes.fromhex(receiver["salt"]) + struct.pack("<I", receiver["boot"])
    return head + bytes.fromhex(vector["cluster"]) + ends


# Ciphers: each returns a function that encrypts, and one that decrypts or returns None


def xchacha(key, nonce):
    def decrypt(ciphertext, aad):
        try:
            return xchacha_decrypt(ciphertext, aad, nonce, key)
        except CryptoError:
            return None

    return lambda plain, aad: xchacha_encrypt(plain, aad, nonce, key), decrypt


def ascon(key, nonce):
    derived = ascon_run(key[:16], nonce[:16], key[16:], b"", False)
    rest = nonce[16:] + bytes(8)

    def decrypt(ciphertext, aad):
        opened = ascon_run(derived, rest, aad, ciphertext[:-16], True)
        return opened[:-16] if opened[-16:] == ciphertext[-16:] else None

    return lambda plain, aad: ascon_run(derived, rest, aad, plain, False), decrypt


def ascon_run(key, nonce, aad, text, is_ciphertext):
    """Encrypts or decrypts `text`, and appends the tag."""
    (k0, k1), (n0, n1) = struct.unpack("<QQ", key), struct.unpack("<QQ", nonce)
    state = permute([0x00001000808C0001, k0, k1, n0, n1], 12)
    state[3] ^= k0
    state[4] ^= k1
    if aad:
        for word0, word1 in blocks(aad):
            state[0] ^= word0
            state[1] ^= word1
            permute(state, 8)
    state[4] ^= 1 << 63
    output = b""
    for at in range(0, len(text) + 1, 16):
        block = text[at : at + 16]
        rate = struct.pack("<QQ", state[0], state[1])
        turned = bytes(a ^ b for a, b in zip(block, rate))
        output += turned
        ((word0, word1), *_) = blocks(turned if is_ciphertext else block)
        state[0] ^= word0
        state[1] ^= word1
        if len(block) == 16:
            permute(state, 8)
    state[2] ^= k0
    state[3] ^= k1
    permute(state, 12)
    return output + struct.pack("<QQ", state[3] ^ k0, state[4] ^ k1)


def blocks(data):
    padded = data + b"\x01" + bytes(15 - len(data) % 16)
    return [struct.unpack_from("<QQ", padded, at) for at in range(0, len(padded), 16)]


def permute(s, rounds):
    mask = (1 << 64) - 1
    rotate = lambda word, by: (word >> by | word << (64 - by)) & mask
    for number in range(12 - rounds, 12):
        s[2] ^= 0xF0 - number * 0x0F
        s[0] ^= s[4]
        s[4] ^= s[3]
        s[2] ^= s[1]
        t = [~s[i] & mask & s[(i + 1) % 5] for i in range(5)]
        for i in range(5):
            s[i] ^= t[(i + 1) % 5]
        s[1] ^= s[0]
        s[0] ^= s[4]
        s[3] ^= s[2]
        s[2] ^= mask
        for i, (one, two) in enumerate([(19, 28), (61, 39), (1, 6), (10, 17), (7, 41)]):
            s[i] ^= rotate(s[i], one) ^ rotate(s[i], two)
    return s


def check(vector, suite, cipher):
    head, plain = header(vector, suite), plaintext(vector)
    encrypt, decrypt = cipher(bytes.fromhex(vector["key"]), nonce(vector))
    aad = associated(vector, head)
    datagram = head + encrypt(plain, aad)
    if "--write" in sys.argv:
        vector["plaintext"], vector["datagram"] = plain.hex(), datagram.hex()
    assert plain.hex() == vector["plaintext"], "the plaintext differs"
    assert datagram.hex() == vector["datagram"], "the datagram differs"
    assert decrypt(datagram[len(head) :], aad) == plain, "it cannot be decrypted"
    for at in (0, len(head), len(datagram) - 1):
        changed = bytearray(datagram)
        changed[at] ^= 1
        changed_aad = associated(vector, bytes(changed[: len(head)]))
        assert decrypt(bytes(changed[len(head) :]), changed_aad) is None, f"it is accepted with byte {at} changed"


def main():
    folder = pathlib.Path(__file__).parent
    for name, suite, cipher in [("xchacha20-poly1305", 1, xchacha), ("ascon-aead128", 2, ascon)]:
        file = folder / f"{name}.json"
        vectors = json.loads(file.read_text())
        for vector in vectors:
            try:
                check(vector, suite, cipher)
            except AssertionError as error:
                sys.exit(f"{name}, {vector['name']}: {error}")
        messages = [vector["message"]["body"] for vector in vectors if vector["kind"] == MESSAGE]
        bodies = {name for body in messages for name, _ in variant(body)}
        if missing := (set(BODIES) - bodies) | ({MESSAGE, REQUEST, REPLY, DOCUMENT} - {vector["kind"] for vector in vectors}):
            sys.exit(f"{name}: no vector of {missing}")
        if "--write" in sys.argv:
            file.write_text(json.dumps(vectors, indent=2) + "\n")
        print(f"{name}: {len(vectors)} datagrams encrypted and decrypted")


if __name__ == "__main__":
    main()
