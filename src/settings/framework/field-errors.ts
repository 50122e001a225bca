/** Ties an error to the field that caused it, so that a form can show it there. */

export const withField = <E extends Error>(error: E, field: string | undefined): E =>
  Object.assign(error, { field: getErrorField(error) ?? field })

export const getErrorField = (error: unknown): string | undefined => (error as { field?: string }).field

/** Runs the validation of one field. An error that already names a field keeps it. */
export function validateField<T>(field: string, validate: () => T): T {
  try {
    return validate()
  } catch (error) {
    throw error instanceof Error ? withField(error, field) : error
  }
}
