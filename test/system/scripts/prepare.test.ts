import { cpSync, mkdtempSync, readdirSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { spawnCommand } from '../../../lab/cluster/run-cli.ts'

let root: string
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'prepare-'))
  cpSync(join(import.meta.dirname, '../../../scripts'), join(root, 'scripts'), { recursive: true })
})
afterEach(() => rmSync(root, { recursive: true, force: true }))

const prepare = (env: NodeJS.ProcessEnv) =>
  spawnCommand([process.execPath, join(root, 'scripts/run.mjs'), 'prepare'], env).done

test('after `npm ci` in a checkout, the prepare script neither installs nor builds', async () => {
  expect(await prepare({ npm_command: 'ci' })).toEqual({ status: 0, out: '', err: '' })
  expect(readdirSync(root)).toEqual(['scripts'])
})

test('a global installation from git is refused with the commands that work', async () => {
  const env = {
    npm_package_resolved: root,
    npm_config_global: 'true',
    _PACOTE_NO_PREPARE_: 'git+file:///netq',
  }
  expect(await prepare(env)).toMatchObject({ status: 1, err: expect.stringContaining('npm pack <git URL>') })
})
