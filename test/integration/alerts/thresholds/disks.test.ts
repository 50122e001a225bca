import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest'
import { ThresholdPoller } from '../../../../src/alerts/thresholds/poller.ts'
import type { ResourceSample } from '../../../../src/protocol/stats/samples.ts'
import { skip } from '../../../setup/skip.ts'
import { createTempDir } from '../../../support/agent/helpers.ts'
import { startThresholdStore, type ThresholdStore } from '../../../support/threshold-store.ts'

let store: ThresholdStore
beforeAll(async () => {
  store = await startThresholdStore()
})
beforeEach(() => {
  if (process.getuid?.() !== 0 || !existsSync('/dev/loop-control')) skip('needs root and loop devices')
})
afterAll(() => store.stop())

/** A new meter takes each sample, as after a restart of the agent. */
const MEASURE = `
import { execSync } from 'node:child_process'
import { ResourceMeter } from '${new URL('../../../../src/agent/sample/resources.ts', import.meta.url)}'
console.log(JSON.stringify(process.argv.slice(1).map((step) => {
  execSync('set -e; ' + step)
  return new ResourceMeter('', 'state.json').measure()
})))`

/** Runs shell commands in a private mount namespace. Returns the default rules' conditions after each. */
async function runSteps(...steps: string[]): Promise<string[][]> {
  const cwd = createTempDir()
  const argv = ['--mount', process.execPath, '--input-type=module', '-e', MEASURE, ...steps]
  const samples: ResourceSample[] = JSON.parse(
    execFileSync('unshare', argv, { cwd, encoding: 'utf8' }).replaceAll(cwd, '/test'),
  )
  await store.clear()
  const agent = await store.addAgent('leaf01')
  let now = Date.now() - 15_000 * samples.length
  const ignore = () => {}
  const poller = new ThresholdPoller([], { debug: ignore, info: ignore, warning: ignore, error: ignore }, now)
  const messages: string[][] = []
  for (const sample of samples) {
    now += 15_000
    const disks = sample.disks.filter(({ mountPoint }) => mountPoint.startsWith('/test/'))
    await agent.send('resources', now, { ...sample, memoryPercent: 0, disks })
    await poller.poll(store.handle, now)
    messages.push(poller.evaluator.listActive(now).map(({ message }) => message.replace(/loop\d+/, 'loop')))
  }
  return messages
}

const mountTmpfs = (name: string, options = 'size=64k') =>
  `mkdir ${name}; mount -t tmpfs -o ${options} tmpfs ${name}`
const fill = (name: string) => `head -c 65536 /dev/zero > ${name}/file`
const EXT4 =
  'truncate -s 4M image; mkfs.ext4 -qF -N 32 image; mkdir disk; mount -o loop,errors=remount-ro image disk'
const USE_INODES = 'for i in $(seq 40); do touch disk/$i 2>/dev/null || break; done'
const FULL = 'utilization rose to 100%, above the threshold of 95%'
const READ_ONLY = 'leaf01 /dev/loop (/test/disk): filesystem became read-only'

test('a disk without free inodes is full', async () => {
  expect(await runSteps(EXT4, USE_INODES)).toEqual([[], [`leaf01 /dev/loop (/test/disk): inode ${FULL}`]])
  expect((await store.netq('show resource-util')).err).toContain('leaf01 /test/disk (100.0% of inodes used)')
  const added = await store.netq('add tca event_id TCA_DISK_UTILIZATION_UPPER scope *,/test/disk threshold 5')
  expect(added.out).toContain('It now matches 1 disk')
})

test('a tmpfs fills up, also without an inode limit and among too many mounts', async () => {
  const mounts = `for i in $(seq 33); do ${mountTmpfs('$i')}; done; ${mountTmpfs('log', 'size=64k,nr_inodes=0')}`
  expect(await runSteps(mounts, fill('log'))).toEqual([[], [`leaf01 tmpfs:/test/log: disk ${FULL}`]])
  const { out, err } = await store.netq('show resource-util disk /test/log')
  expect(out).toMatch(/100.0% +\/test\/log +- +writable/)
  expect(err).toContain('(over the limit of 32)')
  const listDisks = async (line: string) => (await store.netq(line)).out.match(/tmpfs:\S+/g)
  expect(await listDisks('show resource-util')).toEqual(['tmpfs:/test/log'])
  expect(await listDisks('show resource-util disk')).toContain('tmpfs:/test/1')
})

test('a disk has failed while it is read-only, after a remount or an error', async () => {
  const error =
    'device=$(findmnt -no SOURCE "$PWD/disk"); echo test > /sys/fs/ext4/$(basename "$device")/trigger_fs_error'
  expect(await runSteps(EXT4, 'mount -o remount,ro disk', ':', 'mount -o remount,rw disk', error)).toEqual([
    [],
    [READ_ONLY],
    [READ_ONLY],
    [],
    [READ_ONLY],
  ])
  expect((await store.netq('show resource-util disk')).out).toContain('failed')
})

test('an image is read-only by design, also after an update, unless fstab disagrees', async () => {
  const lock = `${USE_INODES}; mount -o remount,ro disk`
  const fstab = 'mkdir etc; echo "image $PWD/disk ext4 defaults" > etc/fstab; mount --bind etc /etc'
  expect(await runSteps(`${EXT4}; ${lock}`, 'mount -o remount,rw disk; rm disk/?', lock, fstab)).toEqual([
    [],
    [],
    [],
    [READ_ONLY],
  ])
})
