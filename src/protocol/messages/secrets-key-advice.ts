/** The CLI prints this too, so it is apart from the catalogs, which load zod. */
export const formatKeyAdvice = (path: string): string =>
  `Keep a copy of ${path} apart from the backups. Other servers need it to restore their secrets.`
