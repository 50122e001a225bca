import { copyFileSync, cpSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { ensureBaseImage, findMachineBlocker } from '../../lab/machines/base-image.ts'
import type { Machine } from '../../lab/machines/machine.ts'
import { MachineSet } from '../../lab/machines/machine-set.ts'
import { skip } from '../setup/skip.ts'
import { packageFile, readLoggedErrors, saveLogsOnFailure } from '../support/machines.ts'
import { buildStandInRepository, STAND_IN_CONFIG } from '../support/nvidia-stand-ins.ts'

const blocker = findMachineBlocker()
let folder = ''
let set: MachineSet
let machine: Machine

if (blocker !== undefined) it("replacing stand-ins for NVIDIA's packages", () => skip(blocker))
else {
  describe.each([
    ['apt-get install --yes', 'enable'],
    ['dpkg --install', 'disable'],
  ])("replacing stand-ins for NVIDIA's packages with %s (units: %s)", defineTests)
}

function defineTests(installer: string, unitState: string) {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'm-'))
    const base = ensureBaseImage({ system: 'debian-11' })
    set = new MachineSet(`nqt-${process.env.NETQ_TEST_RUN}-${unitState}-`, folder, base, [
      { name: 'switch', address: '10.0.0.20', netAdmin: true },
    ])
    set.create()
    machine = set.getMachine('switch')
    await machine.boot()
    await publish('4.8.0-cl4u44')
    // Like Cumulus Linux, prefer the vendor's repository and keep maintainer scripts from touching services.
    await run(`printf 'Package: *\\nPin: origin ""\\nPin-Priority: 991\\n' > /etc/apt/preferences.d/stand-ins
      printf '#!/bin/sh\\nexit 101\\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
      apt-get install --yes netq-agent netq-apps
      echo '  vrf: mgmt' >> /etc/netq/netq.yml
      systemctl ${unitState} netq-agent netqd
      systemctl start netq-agent netqd
      systemctl enable --now netq-agent@mgmt netqd@mgmt`)
    copyFileSync(packageFile('netq-agent'), join(machine.root, 'root/ours.deb'))
  }, 900_000)

  afterAll(() => {
    set?.remove()
    rmSync(folder, { recursive: true, force: true })
  })

  saveLogsOnFailure(() => set.machines)

  it('is an upgrade that stops their daemons and saves their configuration', async () => {
    expect(await countStandIns()).toBe(4)
    const output = await run(`${installer} /root/ours.deb 2>&1 </dev/null`)
    expect(output).toContain('NVIDIA NetQ was replaced')
    expect(output).not.toMatch(/downgrad/i)
    expect(await countStandIns()).toBe(0)
    expect(await run('cat /var/backups/nvidia-netq/etc/netq/netq.yml')).toBe(
      `${STAND_IN_CONFIG}  vrf: mgmt\n`,
    )
    await run('netq config add server 10.0.0.5; systemctl restart netq-agent netqd')
    await expectOursRunning()
    expect(await run('logrotate --debug /etc/logrotate.conf 2>&1')).not.toContain('duplicate')
  })

  it('stays installed when their repository has a newer version', async () => {
    await publish('5.1.0-cld12u52')
    expect(await run('apt-cache policy netq-agent')).toContain('5.1.0-cld12u52 991')
    expect(await run('apt-get dist-upgrade --yes')).toContain('0 upgraded, 0 newly installed, 0 to remove')
  })

  it('survives a purge of netq-apps, an upgrade and a reboot', async () => {
    expect(await run('apt-get purge --yes netq-apps')).toContain('Purging configuration files for netq-apps')
    expect(await run(`dpkg --install /root/ours.deb`)).not.toContain('NVIDIA')
    await machine.reboot()
    await expectOursRunning()
    expect(await readLoggedErrors(machine)).toBe('')
  })

  it('makes way for their packages when it is purged', async () => {
    await run('apt-get purge --yes netq-agent; apt-get install --yes netq-agent netq-apps')
    expect(await run('netq; cat /etc/netq/netq.yml')).toBe(`stand-in\n${STAND_IN_CONFIG}`)
  })
}

/** Runs a script as root, expects every command to succeed, and returns the standard output. */
async function run(script: string): Promise<string> {
  const { out, err, status } = await machine.system('sh', '-ec', script)
  expect(status, out + err).toBe(0)
  return out
}

/** Makes this version of the stand-ins the machine's only repository. */
async function publish(version: string): Promise<void> {
  buildStandInRepository(join(folder, version), version)
  cpSync(join(folder, version), join(machine.root, 'srv', version), { recursive: true })
  await run(`echo 'deb [trusted=yes] file:/srv/${version} ./' > /etc/apt/sources.list; apt-get update`)
}

async function countStandIns(): Promise<number> {
  return (await run('ps -eo args')).match(/^nvidia-stand-in/gm)?.length ?? 0
}

async function expectOursRunning(): Promise<void> {
  const units = await run(
    "systemctl list-units --all --plain --no-legend 'netq*.service' --state=active,failed",
  )
  expect(units.match(/^\S+ +\S+ +\S+/gm)?.map((line) => line.replace(/ +/g, ' '))).toEqual([
    'netq-agent.service loaded active',
    'netqd.service loaded active',
  ])
  expect(await run('netq config show server')).toMatch(/^10\.0\.0\.5 /m)
  expect(await run('dpkg --audit')).toBe('')
}
