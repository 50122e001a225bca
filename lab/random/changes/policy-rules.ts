import { getVersion } from '../network/draft.ts'
import { type Candidate, type ChangeFamily, incrementLastNumber } from './candidate.ts'

/** Without one of the kernel's own rules, the agent would lose its server. */
const KERNEL_PREFERENCES = ['0', '32766', '32767']

export const policyRuleChanges: ChangeFamily = {
  name: 'policy-rule',
  weight: 6,
  async list({ node, remoteEndpoints, random, read }) {
    const changes: Candidate[] = []
    for (const version of node.endpoints.map(getVersion)) {
      const add = `ip -${version} rule add`
      const remove = `ip -${version} rule del`
      for (const [, pref = '', text = ''] of (await read(`ip -${version} rule`)).matchAll(
        /^(\d+):\t(.*)$/gm,
      )) {
        if (KERNEL_PREFERENCES.includes(pref) || text.includes('l3mdev')) continue
        const deletion = `${remove} pref ${pref}`
        const restoration = `${add} pref ${pref} ${text}`
        const altered = `${add} pref ${pref} ${incrementLastNumber(text)}`
        changes.push({ apply: deletion, undo: restoration })
        changes.push({ apply: `${deletion}; ${altered}`, undo: `${deletion}; ${restoration}` })
      }
      const remote = random.pick(remoteEndpoints.filter((ip) => getVersion(ip) === version))
      for (const selector of [`from ${remote}`, `to ${remote}`, `to ${remote} ipproto tcp`])
        for (const action of [random.pick(['blackhole', 'prohibit']), 'lookup 99']) {
          const rule = `pref 50 ${selector} ${action}`
          changes.push({
            apply: `${add} ${rule}`,
            undo: `${remove} ${rule}`,
            weight: action.includes(' ') ? 0.3 : 1,
          })
        }
    }
    return changes
  },
}
