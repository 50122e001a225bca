import { type ProgressStep, progressSteps } from '../../protocol/messages/progress.ts'

/** Decides whether a peer may get a secret, by the step that shows its fingerprint. */
export type TrustCheck = (presented: ProgressStep) => boolean

/**
 * `yes` trusts whoever answers. After a prompt, the CLI sends the lines that it has `shown` instead, so that
 * a peer cannot present another key between the question and the login.
 */
export function createTrustCheck({ yes, shown }: Readonly<Record<string, unknown>>): TrustCheck {
  const lines = new Set<unknown>(Array.isArray(shown) ? shown : [])
  return (presented) => yes === true || lines.has(progressSteps.format(presented))
}
