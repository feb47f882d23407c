//go:build wasip1

// Asks the node for the addresses of names. Only a resolver with its own Dial uses Go's client for DNS.

package net

import (
	"context"
	"errors"
	"internal/wasi"
)

var (
	errNameDenied = errors.New("the egress rules of the task do not allow this name")
	errNoDNS      = errors.New("a task has no DNS server, and its node only finds addresses: give the resolver a Dial")
)

func (r *Resolver) lookupIP(ctx context.Context, network, host string) ([]IPAddr, error) {
	if r != nil && r.Dial != nil {
		return r.lookupIPWithDNS(ctx, network, host)
	}

	found, err := askNode(ctx, host)
	var addresses []IPAddr
	for _, ip := range found {
		if version := ipVersion(network); version == 0 || (version == '4') == (len(ip) == IPv4len) {
			addresses = append(addresses, IPAddr{IP: ip})
		}
	}

	if err == nil && len(addresses) == 0 {
		err = errNoSuchHost
	}
	if err != nil {
		return nil, newDNSError(err, host, "")
	}
	return addresses, nil
}

func (r *Resolver) lookupHost(ctx context.Context, host string) (texts []string, err error) {
	addresses, err := r.lookupIP(ctx, "ip", host)
	for _, address := range addresses {
		texts = append(texts, address.String())
	}
	return texts, err
}

// dial would otherwise try a server on the loopback address, and report a refused connection.
func (r *Resolver) dial(ctx context.Context, network, server string) (Conn, error) {
	if r == nil || r.Dial == nil {
		return nil, errNoDNS
	}
	return r.dialServer(ctx, network, server)
}

func askNode(ctx context.Context, host string) ([][]byte, error) {
	var addresses [][]byte
	done := make(chan wasi.Status, 1)
	go func() {
		var status wasi.Status
		addresses, status = wasi.LookUp(host)
		done <- status
	}()

	select {
	case <-ctx.Done():
		return nil, mapErr(ctx.Err())
	case status := <-done:
		return addresses, lookUpError(status)
	}
}

func lookUpError(status wasi.Status) error {
	switch {
	case !status.Failed:
		return nil
	case status.Code() == wasi.AccessDenied:
		return errNameDenied
	case status.Code() == wasi.TemporaryResolverFailure:
		return errServerTemporarilyMisbehaving
	}
	return errNoSuchHost
}
