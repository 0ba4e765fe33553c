/* databases - the kinds that `flyrpc add` offers. */
export const DATABASE_KINDS = {
  postgres: { title: 'PostgreSQL', variable: 'DATABASE_URL' },
  mariadb: { title: 'MariaDB', variable: 'DATABASE_URL' },
  redis: { title: 'Redis', variable: 'REDIS_URL' },
} as const

export type DatabaseKind = keyof typeof DATABASE_KINDS
