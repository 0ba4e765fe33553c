/*
 * domain_show - the commands `flyrpc domains list` and `flyrpc domains show`.
 */
#ifndef FLY_CLIENT_DOMAINS_DOMAIN_SHOW_H
#define FLY_CLIENT_DOMAINS_DOMAIN_SHOW_H

int domain_list_main(int argc, char **argv);
int domain_show_main(int argc, char **argv);

#endif
