import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { spawnCommand } from '../../lab/cluster/run-cli.ts'
import { findUmlBlocker } from '../../lab/machines/uml/image.ts'
import { skip } from '../setup/skip.ts'
import { checkout } from '../support/fabric.ts'

/** A small network with all three features. */
const SEED = 98

function runLab(...words: string[]) {
  const command = spawnCommand([process.execPath, join(checkout, 'dist/random.js'), ...words], process.env)
  return command.done
}

it('scores a random network with a VRF, VLANs and a bond on a User-mode Linux guest', async () => {
  const blocker = findUmlBlocker()
  if (blocker !== undefined) return skip(blocker)
  const folder = mkdtempSync(join(tmpdir(), 'r-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))

  const { out, err } = await runLab(
    '--kernel',
    `--seed=${SEED}`,
    '--networks=1',
    '--changes=1',
    `--out=${folder}`,
  )
  expect(err).toBe('')
  expect(out).toMatch(/ 1 changes after seed \d+: .*bond, vlan, .*vrf/)
  expect(out).not.toContain('Trouble in the lab')
  expect(out).toMatch(/^trace +\d+ +[1-9]/m)

  const [line] = readFileSync(join(folder, 'trials.jsonl'), 'utf8').split('\n')
  const saved = join(folder, 'case.json')
  writeFileSync(saved, `{"failure": {"kind": "missed-alert"}, "trial": ${line}}`)
  const shrinking = await runLab(`--shrink=${saved}`)
  expect(shrinking.err).toContain("needs the lab's own kernel (bond, vlan, vrf)")
  expect(shrinking.status).toBe(1)
}, 900_000)
