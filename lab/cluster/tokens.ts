import { randomUUID } from 'node:crypto'
import { until } from '../util/until.ts'
import { runNetqInProcess } from './run-cli.ts'
import type { LabServer } from './server.ts'

/** The server may be starting beside a whole fabric. */
const TIMEOUT_MS = 120_000

/** Creates an enrollment token as soon as the server accepts settings. */
export async function issueToken(server: LabServer): Promise<string> {
  let token = ''
  const create = async () => {
    const name = `lab-${randomUUID().slice(0, 8)}`
    const { status, out, err } = await runNetqInProcess(['add', 'enrollment-token', name], {
      ...process.env,
      NETQ_ROOT: server.paths.root,
    })
    if (status !== 0) throw new Error(err)
    token = out.trim()
    return true
  }
  await until(`${server.name} issues a token`, create, TIMEOUT_MS)
  return token
}
