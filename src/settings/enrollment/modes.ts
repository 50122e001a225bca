/** New hosts are admitted automatically, with a token, or only after operator approval. */
export const ENROLLMENT_MODES = ['open', 'token', 'approve'] as const
export type EnrollmentMode = (typeof ENROLLMENT_MODES)[number]

export const ENROLLMENT_MODE_DESCRIPTIONS: Readonly<Record<EnrollmentMode, string>> = {
  open: 'New hosts enroll automatically.',
  token: 'New hosts need an enrollment token or operator approval.',
  approve: 'New hosts need operator approval.',
}
