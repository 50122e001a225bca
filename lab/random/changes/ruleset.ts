import { quoteForShell } from '../../../src/base/platform/install-location.ts'
import { IS_IN_GUEST } from '../guest/environment.ts'
import { getVersion } from '../network/draft.ts'
import { PROBE_PORT } from '../recording.ts'
import { type Candidate, type ChangeFamily, incrementLastNumber, type NodeInspector } from './candidate.ts'

const undo = 'restore-ruleset'

const invertVerdict = (text: string) =>
  text.replace(/accept|drop/, (verdict) => (verdict === 'drop' ? 'accept' : 'drop'))

export const rulesetChanges: ChangeFamily = {
  name: 'ruleset',
  weight: 18,
  async list(inspector) {
    // See `needsNftables`.
    if (IS_IN_GUEST) return []
    const changes = listNewRules(inspector)
    let table = ''
    let chain = ''
    for (const line of (await inspector.read('nft list ruleset')).split('\n').map((text) => text.trim())) {
      const [, kind, name = ''] = /^(table|chain) (.*) \{$/.exec(line) ?? []
      if (kind === 'table') table = name
      else if (kind === 'chain') chain = `${table} ${name}`
      else if (line.startsWith('type ')) {
        const policy = invertVerdict(/policy \w+/.exec(line)![0])
        changes.push({ apply: `nft ${quoteForShell(`add chain ${chain} { ${policy}; }`)}`, undo })
      } else if (/\w/.test(line) && !line.includes('eth0')) changes.push(...listRuleEdits(chain, line))
    }
    return changes
  },
}

/** The scripts find the rule by its text, because its handle differs in a smaller network. */
function listRuleEdits(chain: string, rule: string): Candidate[] {
  const pattern = quoteForShell(`\t${rule} # handle`)
  const handle = `handle $(nft -a list chain ${chain} | grep -Fm1 ${pattern} | sed 's/.* //')`
  const alterations = [invertVerdict(rule), rule.includes('"') ? rule : incrementLastNumber(rule)]
  return [
    {
      summary: `delete from ${chain}: ${rule}`,
      apply: `nft delete rule ${chain} ${handle}`,
      undo,
      weight: 4,
    },
    ...alterations
      .filter((altered) => altered !== rule)
      .map((altered) => ({
        summary: `alter in ${chain}: ${altered}`,
        apply: `nft replace rule ${chain} ${handle} ${quoteForShell(altered)}`,
        undo,
      })),
  ]
}

function listNewRules({ remoteEndpoints, random }: NodeInspector): Candidate[] {
  return ['prerouting', 'input', 'forward', 'output'].map((hook) => {
    const remote = random.pick(remoteEndpoints)
    const match = `${getVersion(remote) === 4 ? 'ip' : 'ip6'} ${random.pick(['saddr', 'daddr'])} ${remote}`
    const detail = random.pick(['', '', ` tcp dport ${PROBE_PORT}`, ' udp dport 53', ' meta length > 1000'])
    const rule = `${match}${detail} ${hook === 'prerouting' ? 'drop' : random.pick(['drop', 'reject'])}`
    return { ...toAddedRule(hook, rule), weight: 1.5 }
  })
}

export function toAddedRule(hook: string, rule: string): Candidate {
  const table = `table inet added { chain ${hook} { type filter hook ${hook} priority 10; ${rule}; }; }`
  return { summary: `add at ${hook}: ${rule}`, apply: `nft ${quoteForShell(table)}`, undo }
}
