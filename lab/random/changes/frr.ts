import { toVtyshScript } from '../../designs/design.ts'
import { type Candidate, type ChangeFamily, incrementLastNumber } from './candidate.ts'

const RELOAD = 'vtysh --boot'
/** What is no setting, and what the lab sets only to converge faster. */
const SKIPPED_LINE =
  /^(!|end$|exit|frr |hostname |service |Building|Current|interface |address-family |no zebra )|timer|throttle|coalesce|(gen|spf|transmit)-interval/

const negate = (line: string) => (line.startsWith('no ') ? line.slice(3) : `no ${line}`)

/** Deletes or alters a line of the running configuration, or shuts a neighbor down. */
export const frrChanges: ChangeFamily = {
  name: 'frr',
  weight: 22,
  async list({ read }) {
    const text = await read("[ ! -e /etc/lab/frr.conf ] || vtysh -c 'show running-config'")
    const path: string[] = []
    return text.split('\n').flatMap((indented): Candidate[] => {
      const line = indented.trim()
      path.splice(Math.max(0, indented.search(/\S/)), path.length, line)
      if (line === '' || SKIPPED_LINE.test(line)) return []
      const context = path.slice(0, -1)
      const edit = (lines: readonly string[], weight: number): Candidate => {
        const added = lines.filter((one) => one !== negate(line))
        return {
          summary: [...context, lines.at(-1)].join(' / '),
          apply: toVtyshScript(...context, ...lines),
          undo: [...added.map((one) => toVtyshScript(...context, negate(one))), RELOAD].join('; '),
          weight,
        }
      }
      const isHead = line.startsWith('router ')
      const altered = line.includes(' permit ') ? line.replace('permit', 'deny') : incrementLastNumber(line)
      const peer = /^neighbor (\S+) .*remote-as/.exec(line)?.[1]
      return [
        edit([negate(line)], 3),
        ...(altered === line || isHead || line.startsWith('neighbor ')
          ? []
          : [edit([negate(line), altered], 1)]),
        ...(peer ? [edit([`neighbor ${peer} shutdown`], 1)] : []),
      ]
    })
  },
}
