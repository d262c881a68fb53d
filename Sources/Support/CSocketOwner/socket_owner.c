#include "CSocketOwner.h"
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>

struct request {
    struct nlmsghdr header;
    struct inet_diag_req_v2 body;
};

struct response {
    struct nlmsghdr header;
    union {
        struct nlmsgerr failure;
        struct inet_diag_msg socket;
    };
};

static void copy_address(const struct sockaddr *address, __be32 host[4], __be16 *port) {
    if (address->sa_family == AF_INET) {
        const struct sockaddr_in *version4 = (const struct sockaddr_in *)address;
        host[0] = version4->sin_addr.s_addr;
        *port = version4->sin_port;
    } else {
        const struct sockaddr_in6 *version6 = (const struct sockaddr_in6 *)address;
        memcpy(host, &version6->sin6_addr, sizeof version6->sin6_addr);
        *port = version6->sin6_port;
    }
}

/// The kernel responds during `send`, so this never waits. It cuts off the attributes that follow the response.
static int exchange(const struct request *request, struct response *response) {
    int descriptor = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
    if (descriptor < 0) return errno;
    int failure = 0;
    if (send(descriptor, request, sizeof *request, 0) < 0) {
        failure = errno;
    } else if (recv(descriptor, response, sizeof *response, MSG_DONTWAIT) < 0) {
        failure = errno;
    } else if (response->header.nlmsg_type == NLMSG_ERROR) {
        failure = -response->failure.error;
    }
    close(descriptor);
    return failure;
}

int mneme_socket_owner(const struct sockaddr *own, const struct sockaddr *other, uid_t *owner) {
    struct request request = {
        .header = {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        .body = {.sdiag_family = own->sa_family, .sdiag_protocol = IPPROTO_TCP},
    };
    struct inet_diag_sockid *id = &request.body.id;
    id->idiag_cookie[0] = INET_DIAG_NOCOOKIE;
    id->idiag_cookie[1] = INET_DIAG_NOCOOKIE;
    copy_address(own, id->idiag_src, &id->idiag_sport);
    if (other != NULL) copy_address(other, id->idiag_dst, &id->idiag_dport);

    struct response response = {0};
    int failure = exchange(&request, &response);
    if (failure != 0) return failure;
    // In place of a connection that it lacks, the kernel reports a listener on the same port.
    if (other != NULL && response.socket.idiag_state == TCP_LISTEN) return ENOENT;
    // A socket that its process has closed has no inode, and is reported as root's.
    if (response.socket.idiag_inode == 0) return ENOENT;
    *owner = response.socket.idiag_uid;
    return 0;
}
