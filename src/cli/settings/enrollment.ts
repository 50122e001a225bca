import {
  acceptAgentRoute,
  addEnrollmentTokenRoute,
  deleteEnrollmentTokenRoute,
  revokeAgentRoute,
} from '../../settings/enrollment/routes.ts'
import type { AdminCommandSpecs } from '../core/command.ts'

/**
 * The commands for enrollment tokens and approvals. Those for the mode derive from
 * settings/enrollment/schema.ts.
 */
export const enrollmentCommands: AdminCommandSpecs = {
  'add enrollment-token <name>': {
    summary: 'Create an enrollment token for new hosts. The token is shown only once',
    values: { name: 'token name: 1 to 64 letters, digits, dots, dashes or underscores' },
    examples: ['netq add enrollment-token rack7'],
    route: addEnrollmentTokenRoute,
    body: ({ name }) => ({ name }),
  },
  'del enrollment-token <name>': {
    summary: 'Delete an enrollment token. Hosts that enrolled with it stay enrolled',
    values: { name: { description: 'token name', completeFrom: 'enrolmentTokens' } },
    route: deleteEnrollmentTokenRoute,
    body: ({ name }) => ({ name }),
  },
  'accept agent <host> [fingerprint <agent-fingerprint>] [yes]': {
    summary: 'Accept an unaccepted host, or approve the pending agent of a new or reinstalled node',
    values: {
      host: { description: 'hostname, or a pattern such as leaf*', completeFrom: 'asking' },
      'agent-fingerprint': 'agent fingerprint; to display it, run on the node: netq config show server',
    },
    examples: ['netq accept agent leaf07', "netq accept agent 'leaf*' yes"],
    route: acceptAgentRoute,
    body: (args) => ({ hostname: args.host, fingerprint: args['agent-fingerprint'] }),
  },
  'revoke agent <host>': {
    summary: "Lock out a host's agent, even while it reports, until you accept an agent for the name",
    values: { host: { description: 'hostname', completeFrom: 'hosts' } },
    examples: ['netq revoke agent leaf07'],
    route: revokeAgentRoute,
    body: (args) => ({ hostname: args.host }),
  },
}
