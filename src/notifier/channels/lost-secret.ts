import type { Channel } from '../channel.ts'

export const LOST_SECRET_PROBLEM = 'its secret is lost; for the command to enter it again, run: netq status'

/** Fails like a receiver that is down, so that the notifications wait until the secret is back. */
export const createLostSecretChannel = (): Channel => ({
  send: async () => ({ accepted: 0, problem: LOST_SECRET_PROBLEM }),
  close: async () => {},
})
