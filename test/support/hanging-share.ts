import { execFileSync } from 'node:child_process'
import { closeSync, constants, mkdirSync, openSync, readSync, writeSync } from 'node:fs'
import { onTestFinished } from 'vitest'
import { attempt } from '../../src/base/attempt.ts'
import { skip } from '../setup/skip.ts'

const FUSE_INIT = 26
/** The header of 16 bytes, and `fuse_init_out`. */
const INIT_REPLY_BYTES = 80

/**
 * Covers a directory with a FUSE file system whose server never answers. As on a hard NFS mount, each access
 * waits until its process is killed. Needs root.
 * @param isKillable false to make even a killed process wait
 * @returns a function that uncovers the directory, which also runs when the test ends
 */
export function hangDirectory(directory: string, isKillable = true): () => void {
  if (process.getuid?.() !== 0) skip('needs root, to mount a file system')
  const fd = attempt(() => openSync('/dev/fuse', constants.O_RDWR | constants.O_NONBLOCK), undefined)
  if (fd === undefined) skip('needs FUSE')
  mkdirSync(directory, { recursive: true })
  const options = 'fd=3,rootmode=40000,user_id=0,group_id=0,allow_other'
  const mount = () =>
    execFileSync('mount', ['-i', '-t', 'fuse', '-o', options, 'share', directory], {
      stdio: ['ignore', 'ignore', 'ignore', fd],
    })
  try {
    mount()
  } catch {
    closeSync(fd)
    skip('needs to be allowed to mount FUSE')
  }
  const timer = isKillable ? undefined : setInterval(() => swallowRequest(fd), 20)
  let isMounted = true
  const uncover = () => {
    if (!isMounted) return
    isMounted = false
    clearInterval(timer)
    execFileSync('umount', ['-c', '-i', '-l', directory])
    closeSync(fd)
  }
  onTestFinished(uncover)
  return uncover
}

/** No signal ends the wait for a request that the server has read. Only the handshake gets a reply. */
function swallowRequest(fd: number): void {
  const request = Buffer.alloc(1 << 16)
  if (attempt(() => readSync(fd, request), 0) === 0 || request.readUInt32LE(4) !== FUSE_INIT) return
  const reply = Buffer.alloc(INIT_REPLY_BYTES)
  reply.writeUInt32LE(INIT_REPLY_BYTES, 0)
  // The request's ID, and the protocol version 7.23.
  request.copy(reply, 8, 8, 16)
  reply.writeUInt32LE(7, 16)
  reply.writeUInt32LE(23, 20)
  writeSync(fd, reply)
}
