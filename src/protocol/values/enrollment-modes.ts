/** New hosts without a token are admitted as unaccepted, or wait for approval. With `approve`, all wait. */
export const ENROLLMENT_MODES = ['open', 'token', 'approve'] as const
export type EnrollmentMode = (typeof ENROLLMENT_MODES)[number]

export const ENROLLMENT_MODE_DESCRIPTIONS: Readonly<Record<EnrollmentMode, string>> = {
  open: 'New hosts enroll automatically, and without a token are unaccepted.',
  token: 'New hosts need an enrollment token or operator approval.',
  approve: 'New hosts need operator approval.',
}
