/** The roles of users. The browser bundle imports this file. */

/** In ascending order: each role has the rights of those before it. */
export const USER_ROLES = ['reader', 'operator', 'administrator'] as const
export type UserRole = (typeof USER_ROLES)[number]

export const hasRole = (role: UserRole, required: UserRole): boolean =>
  USER_ROLES.indexOf(role) >= USER_ROLES.indexOf(required)

/** Starts the name of every single sign-on user. No Unix account can have a colon in its name. */
export const SSO_USER_PREFIX = 'sso:'

export const isSsoUser = (user: string): boolean => user.startsWith(SSO_USER_PREFIX)
