"""Sends real packets between namespaces, and says which requests and replies arrive.

Arguments: the namespaces of the client, the router and the server. Each line of input is a JSON list of
probes, and each line of output a list of [request arrived, reply arrived]. It is Python because Node has no
raw sockets, which see a packet just after the input hook.
"""
import ctypes, json, os, select, socket, struct, sys

NAMESPACES = dict(zip(['client', 'router', 'server'], sys.argv[1:]))
LISTENERS = {'client': ['10.1.0.2', 'fd01::2'],
             'router': ['10.1.0.1', '10.2.0.1', 'fd01::1', 'fd02::1'], 'server': ['10.2.0.2', 'fd02::2']}
CLONE_NEWNET = 0x40000000
# The kernel forwards between veth pairs within the system call that sends.
QUIET_S = 0.02
libc = ctypes.CDLL(None)


def enter(node):
    fd = os.open('/run/netns/' + NAMESPACES[node], os.O_RDONLY)
    assert libc.setns(fd, CLONE_NEWNET) == 0
    os.close(fd)


def to_family(ip):
    return socket.AF_INET6 if ':' in ip else socket.AF_INET


taps, echoes, acceptors = {}, [], []
for node in NAMESPACES:
    enter(node)
    for family, icmp in [(socket.AF_INET, 1), (socket.AF_INET6, 58)]:
        for protocol in [icmp, 6, 17]:
            taps[socket.socket(family, socket.SOCK_RAW, protocol)] = node
    for ip in LISTENERS.get(node, []):
        for port in [53, 443, 8080]:
            acceptors.append(socket.create_server((ip, port), family=to_family(ip), backlog=4096))
            echoes.append(socket.socket(to_family(ip), socket.SOCK_DGRAM))
            echoes[-1].bind((ip, port))


def send(probe):
    enter(probe['node'])
    family, protocol = to_family(probe['to']), probe['protocol']
    is_v4 = family == socket.AF_INET
    payload = bytes(probe['size'] - (28 if is_v4 else 48))
    if protocol == 'icmp':
        sock = socket.socket(family, socket.SOCK_DGRAM, 1 if is_v4 else 58)
        payload = struct.pack('!BBHHH', 8 if is_v4 else 128, 0, 0, 0, 1) + payload
    else:
        sock = socket.socket(family, socket.SOCK_STREAM if protocol == 'tcp' else socket.SOCK_DGRAM)
    # The port of a ping socket is its identifier.
    sock.bind((probe['from'], probe['id']))
    sock.setblocking(False)
    try:
        if protocol == 'tcp':
            sock.connect((probe['to'], probe['port']))
        else:
            sock.sendto(payload, (probe['to'], probe['port']))
    except OSError:
        pass  # In progress, or dropped by the sender's own rules.
    return sock


def receive(sock, requests, replies):
    if sock in acceptors:
        return sock.accept()[0].close()
    data, peer = sock.recvfrom(4096)
    if sock in echoes:
        try:
            sock.sendto(data, peer)
        except OSError:
            pass  # Dropped by the sender's own rules.
        return
    data = data[20:] if sock.family == socket.AF_INET else data
    first, second, identifier = struct.unpack('!HHH', data[:6])
    if sock.proto in (6, 17):
        requests.add(first)
        replies.add((taps[sock], second))
    elif data[0] in (8, 128):
        requests.add(identifier)
    elif data[0] in (0, 129):
        replies.add((taps[sock], identifier))


for line in sys.stdin:
    probes = json.loads(line)
    requests, replies = set(), set()
    senders = [send(probe) for probe in probes]
    while ready := select.select([*taps, *echoes, *acceptors], [], [], QUIET_S)[0]:
        for sock in ready:
            receive(sock, requests, replies)
    for sock in senders:
        sock.close()
    print(json.dumps([[p['id'] in requests, (p['node'], p['id']) in replies] for p in probes]), flush=True)
