"""Attaches a small eBPF program at ingress: attach-ebpf.py tc|tcx|xdp INTERFACE [EXIT_INTERFACE].

With an exit it sends every packet there, past netfilter and the routes, as Cilium does. Without one it passes.
"""
import ctypes, platform, socket, struct, subprocess, sys

kind, name, *exits = sys.argv[1:]
libc = ctypes.CDLL(None, use_errno=True)
PROG_LOAD, OBJ_PIN, PROG_ATTACH = 5, 6, 8
SCHED_CLS, XDP, TCX_INGRESS, XDP_PASS, REDIRECT_NEIGH = 3, 6, 46, 2, 152
PIN = '/sys/fs/bpf/program'


def bpf(command, layout, *fields):
    attributes = ctypes.create_string_buffer(struct.pack(layout, *fields), 128)
    result = libc.syscall({'x86_64': 321, 'aarch64': 280}[platform.machine()], command, attributes, 128)
    if result < 0:
        raise OSError(ctypes.get_errno(), 'bpf')
    return result


def encode(opcode, register=0, value=0):
    return struct.pack('BBhi', opcode, register, 0, value)


if exits:
    arguments = [socket.if_nametoindex(exits[0]), 0, 0, 0]
    body = [encode(0xB7, i + 1, value) for i, value in enumerate(arguments)] + [encode(0x85, 0, REDIRECT_NEIGH)]
else:
    body = [encode(0xB7, 0, XDP_PASS if kind == 'xdp' else 0)]
code, terms, pin = map(ctypes.create_string_buffer, [b''.join(body) + encode(0x95), b'GPL', PIN.encode()])
program_type = XDP if kind == 'xdp' else SCHED_CLS
program = bpf(PROG_LOAD, 'IIQQ', program_type, len(body) + 1, ctypes.addressof(code), ctypes.addressof(terms))
if kind == 'tcx':
    bpf(PROG_ATTACH, 'III', socket.if_nametoindex(name), program, TCX_INGRESS)
    sys.exit()
# `ip netns exec` has given this process mounts of its own.
subprocess.check_call(['mount', '-t', 'bpf', 'bpf', '/sys/fs/bpf'])
bpf(OBJ_PIN, 'QI', ctypes.addressof(pin), program)
commands = {
    'tc': f'tc qdisc add dev {name} clsact && tc filter add dev {name} ingress bpf pinned {PIN} da',
    'xdp': f'ip link set {name} xdpgeneric pinned {PIN}',
}
subprocess.check_call(commands[kind], shell=True)
