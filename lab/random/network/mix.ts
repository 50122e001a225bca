/**
 * Seeds from here on have further features and changes. The lower ones keep the networks and the changes of
 * the recorded scores and of the fixed tests.
 */
export const FIRST_EXTENDED_SEED = 1_000_000_000

export const hasExtendedMix = ({ seed }: { readonly seed: number }): boolean => seed >= FIRST_EXTENDED_SEED
