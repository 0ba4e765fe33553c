#include "proto/model/ports/firewall.h"

#include <stdio.h>
#include <string.h>

#define DESCRIPTION "Cluster traffic, clients, the dashboard and apps"

enum { LIST_SIZE = 512 };

/* One rule of ufw takes 15 ports, and a range counts as two. */
static const struct port_range node_ports[] = {
    {80, 80, false},       {443, 443, false},   {7401, 7403, false}, {7405, 7406, false},
    {7408, 7409, false},   {7443, 7443, false}, {7480, 7480, false}, {20000, 32767, false},
    {61000, 65535, false}, {5353, 5353, true},  {7400, 7400, true},
};

const struct port_ranges firewall_node_ports = {node_ports, sizeof node_ports / sizeof *node_ports};

/* How a firewall writes the ports of one protocol. `%` stands for the protocol. */
struct syntax {
    const char *before;
    const char *range; /* between the first and the last port */
    const char *comma; /* between two ranges */
    const char *after;
    const char *joint; /* between the lists of two protocols */
};

bool firewall_lists(struct port_ranges ports, unsigned port, bool udp)
{
    for (size_t i = 0; i < ports.count; i++) {
        const struct port_range *range = &ports.items[i];
        if (range->udp == udp && range->first <= port && port <= range->last) {
            return true;
        }
    }
    return false;
}

static void append(char out[static LIST_SIZE], const char *text, bool udp)
{
    for (; *text != '\0'; text++) {
        const size_t used = strlen(out);
        if (*text == '%') {
            (void)snprintf(out + used, LIST_SIZE - used, "%s", udp ? "udp" : "tcp");
        } else {
            (void)snprintf(out + used, LIST_SIZE - used, "%c", *text);
        }
    }
}

static void append_protocol(char out[static LIST_SIZE], struct port_ranges ports, bool udp,
                            const struct syntax *syntax)
{
    bool has_begun = false;

    for (size_t i = 0; i < ports.count; i++) {
        const struct port_range *range = &ports.items[i];
        char text[32];
        if (range->udp != udp) {
            continue;
        }
        if (!has_begun && out[0] != '\0') {
            append(out, syntax->joint, udp);
        }
        append(out, has_begun ? syntax->comma : syntax->before, udp);
        has_begun = true;
        if (range->first == range->last) {
            (void)snprintf(text, sizeof text, "%u", range->first);
        } else {
            (void)snprintf(text, sizeof text, "%u%s%u", range->first, syntax->range, range->last);
        }
        append(out, text, udp);
    }
    if (has_begun) {
        append(out, syntax->after, udp);
    }
}

static void write_list(struct port_ranges ports, struct syntax syntax, char out[static LIST_SIZE])
{
    out[0] = '\0';
    append_protocol(out, ports, false, &syntax);
    append_protocol(out, ports, true, &syntax);
}

void firewall_advise(const char *firewall, struct port_ranges ports,
                     char out[static FIREWALL_ADVICE_SIZE])
{
    char list[LIST_SIZE];

    if (strcmp(firewall, "ufw") == 0) {
        write_list(ports, (struct syntax){"sudo ufw allow ", ":", ",", "/%", " && "}, list);
        (void)snprintf(out, FIREWALL_ADVICE_SIZE, "%.300s", list);
    } else if (strcmp(firewall, "firewalld") == 0) {
        write_list(ports, (struct syntax){"--add-port=", "-", "/% --add-port=", "/%", " "}, list);
        (void)snprintf(out, FIREWALL_ADVICE_SIZE,
                       "sudo firewall-cmd --permanent %.300s && sudo firewall-cmd --reload", list);
    } else if (strcmp(firewall, "nftables") == 0) {
        write_list(ports, (struct syntax){"% dport { ", "-", ", ", " } accept", "; "}, list);
        (void)snprintf(out, FIREWALL_ADVICE_SIZE,
                       "add `%.280s` to the input chain in /etc/nftables.conf, and reload it",
                       list);
    } else {
        write_list(ports, (struct syntax){"% ", "-", ", ", "", " and "}, list);
        (void)snprintf(out, FIREWALL_ADVICE_SIZE,
                       "allow %.280s in the firewall of the machine or of its provider", list);
    }
}

bool firewall_profile(const char *firewall, char out[static FIREWALL_TEXT_SIZE])
{
    char list[LIST_SIZE];

    if (strcmp(firewall, "ufw") == 0) {
        write_list(firewall_node_ports, (struct syntax){"", ":", ",", "/%", "|"}, list);
        (void)snprintf(out, FIREWALL_TEXT_SIZE,
                       "[Flylight]\ntitle=Flylight node\ndescription=" DESCRIPTION "\nports=%s\n",
                       list);
        return true;
    }
    if (strcmp(firewall, "firewalld") == 0) {
        write_list(firewall_node_ports,
                   (struct syntax){"  <port port=\"", "-", "\" protocol=\"%\"/>\n  <port port=\"",
                                   "\" protocol=\"%\"/>\n", ""},
                   list);
        (void)snprintf(out, FIREWALL_TEXT_SIZE,
                       "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<service>\n"
                       "  <short>Flylight</short>\n  <description>" DESCRIPTION "</description>\n"
                       "%s</service>\n",
                       list);
        return true;
    }
    return false;
}
