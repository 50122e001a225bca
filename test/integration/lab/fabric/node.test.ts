import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buildSync } from 'esbuild'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { findNetworkBlocker } from '../../../../lab/cluster/netns.ts'
import { skip } from '../../../setup/skip.ts'

/** Creates a node in $FOLDER, and prints what the node and this machine see of each other. */
const PROGRAM = `
import { existsSync, readFileSync, statSync } from 'node:fs'
import { LabNode } from './node.ts'
const node = new LabNode('leaf01', process.env.FOLDER + '/leaf01')
await node.create()
const seen = await node.script('cat "$CLONE/marker" "$XDG_CACHE_HOME/netq-lab/marker" /etc/hostname; mktemp >/dev/null')
await node.script('for place in etc var run; do echo $place >/$place/lab-test; done')
console.log(JSON.stringify({
  seen,
  written: ['etc', 'var', 'run'].map((place) => readFileSync(node.root + '/' + place + '/lab-test', 'utf8')),
  leaked: ['etc', 'var', 'run'].filter((place) => existsSync('/' + place + '/lab-test')),
  // A socket that the node creates through an overlay refuses connections from this machine.
  isSameRun: (await node.script('stat -c %d /run')).trim() === String(statSync(node.root + '/run').dev),
}))
await node.remove()`

/** Runs that program from a clone below $1, after the mounts in $2, which may hide $0 and Node ($3). */
const RUN_SCRIPT = `set -e
cd "$0"
exec 3<"$3"
eval "$2"
export CLONE="$1/clone" FOLDER="$1/clone/.demo" XDG_CACHE_HOME="$1/cache" TMPDIR="$1/tmp"
mkdir -p "$CLONE/dist" "$XDG_CACHE_HOME/netq-lab" "$TMPDIR"
cp program.mjs "$CLONE/dist"
echo clone >"$CLONE/marker"
echo cache >"$XDG_CACHE_HOME/netq-lab/marker"
touch "$CLONE/node"
mount --no-canonicalize --bind /proc/self/fd/3 "$CLONE/node"
exec "$CLONE/node" "$CLONE/dist/program.mjs"`

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'node-'))
  buildSync({
    stdin: { contents: PROGRAM, resolveDir: join(import.meta.dirname, '../../../../lab/fabric') },
    outfile: join(folder, 'program.mjs'),
    ...{ bundle: true, platform: 'node', format: 'esm' },
  })
})
afterAll(() => rmSync(folder, { recursive: true, force: true }))

it.each([
  ['/var/lab', 'mount -t tmpfs tmpfs /var'],
  ['/var/mounted', 'mount -t tmpfs tmpfs /var; mkdir /var/mounted; mount -t tmpfs tmpfs /var/mounted'],
  ['/etc/lab-clone', 'mount -t tmpfs tmpfs /etc'],
  ['/run/lab', 'mount -t tmpfs tmpfs /run'],
  ['/mnt/a b,c:d', 'mount -t tmpfs tmpfs /mnt'],
])('a node works with the clone, the cache and TMPDIR in %s', (place, mounts) => {
  const blocker = findNetworkBlocker()
  if (blocker !== undefined) return skip(blocker)
  const argv = ['--mount', 'sh', '-c', RUN_SCRIPT, folder, place, mounts, process.execPath]
  // Other variables, such as NODE_EXTRA_CA_CERTS, may name files that the mounts hide.
  const env = { PATH: process.env.PATH }
  const { stdout, stderr } = spawnSync('unshare', argv, { encoding: 'utf8', env })
  expect(stderr).toBe('')
  expect(JSON.parse(stdout)).toEqual({
    seen: 'clone\ncache\nleaf01\n',
    written: ['etc\n', 'var\n', 'run\n'],
    leaked: [],
    isSameRun: true,
  })
})
