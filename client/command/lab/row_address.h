/* row_address - the address in a machine's row, as a place to connect to. */
#ifndef FLY_CLIENT_COMMAND_LAB_ROW_ADDRESS_H
#define FLY_CLIENT_COMMAND_LAB_ROW_ADDRESS_H

#include "client/machines/ssh.h"

/* Reads HOST, HOST:PORT or [IPV6]:PORT. The cell is free text, and ssh puts a host into its
 * ProxyCommand, so this refuses all that an option parser or a shell would interpret. */
bool row_address_read(const char *address, struct ssh_login *out);
/* 0: the text is no TCP port. */
unsigned row_address_port(const char *text);

#endif
