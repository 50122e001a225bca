import type { ShowCommand, Vendor } from '../../collect/vendors/vendor.ts'
import type { Login } from '../../settings/devices/credential.ts'
import { type DeviceRecording, RECORD_DEVICE_TIMEOUT_MS } from '../../settings/devices/poller-api.ts'
import { MASK } from '../../tables/host/config-secrets.ts'
import { maskJsonText } from './mask-json.ts'
import type { CommandRunner } from './runner.ts'

/** Leaves time for the reply. */
const MAX_RECORDING_MS = RECORD_DEVICE_TIMEOUT_MS - 10_000
/** A shorter password, such as `admin`, is also an ordinary word, and its masks would give it away. */
const MIN_SEARCHED_PASSWORD_CHARS = 8

/** Sends every form of a vendor's commands, and closes the runner. The result has no secrets. */
export async function recordDevice(
  os: string,
  vendor: Vendor,
  runner: CommandRunner,
  login: Login,
): Promise<DeviceRecording> {
  const forms = Object.values(vendor.commands).flatMap((command) => command.forms)
  const signal = AbortSignal.timeout(MAX_RECORDING_MS)
  const answers = await runner
    .run(forms, signal)
    .catch((error: unknown) => {
      throw signal.aborted ? new Error(`the commands took more than ${MAX_RECORDING_MS / 1000} s`) : error
    })
    .finally(() => runner.close())
  const secrets = login.type === 'password' ? [login.password, login.enable ?? ''] : []
  const searched = secrets.filter(({ length }) => length >= MIN_SEARCHED_PASSWORD_CHARS)
  const maskText = (text: string) =>
    vendor.maskSecrets(searched.reduce((masked, secret) => masked.replaceAll(secret, MASK), text))
  const mask = ({ format }: ShowCommand, output: unknown): unknown => {
    if (typeof output !== 'string') return JSON.parse(maskJsonText(JSON.stringify(output), maskText))
    // A note may come before the JSON, or in its place.
    const start = format === 'json' ? output.search(/^[ \t]*[[{]/m) : -1
    const text =
      start < 0
        ? maskText(output)
        : maskText(output.slice(0, start)) + maskJsonText(output.slice(start), maskText)
    return vendor.transport === 'eapi' ? { output: text } : text
  }
  const commands: Record<string, unknown> = {}
  // Of two formats of one command, the first is the one that polls use.
  for (const [i, answer] of answers.entries())
    if (answer.state === 'answered') commands[forms[i]!.text] ??= mask(forms[i]!, answer.output)
  const failed = [...new Set(forms.map(({ text }) => text))].filter((text) => !(text in commands))
  return { os, transport: vendor.transport, commands, ...(failed.length > 0 && { failed }) }
}
