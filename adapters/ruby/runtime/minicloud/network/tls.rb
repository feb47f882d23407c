# frozen_string_literal: true

require 'socket'
require_relative 'certificate_store'

module OpenSSL
  # The client side of TLS, which the node performs. The OpenSSL of ruby.wasm has only the cryptography.
  module SSL
    class SSLError < OpenSSLError; end

    # `read_nonblock` of a usual SSLSocket raises it.
    class SSLErrorWaitReadable < SSLError
      include IO::WaitReadable
    end

    # `write_nonblock` of a usual SSLSocket raises it.
    class SSLErrorWaitWritable < SSLError
      include IO::WaitWritable
    end

    { VERIFY_NONE: 0, VERIFY_PEER: 1, VERIFY_FAIL_IF_NO_PEER_CERT: 2, VERIFY_CLIENT_ONCE: 4, TLS1_VERSION: 0x301,
      TLS1_1_VERSION: 0x302, TLS1_2_VERSION: 0x303, TLS1_3_VERSION: 0x304, OP_ALL: 0, OP_NO_COMPRESSION: 0,
      OP_DONT_INSERT_EMPTY_FRAGMENTS: 0, OP_NO_SSLv2: 0, OP_NO_SSLv3: 0, OP_NO_TLSv1: 0,
      OP_NO_TLSv1_1: 0 }.each { |name, value| const_set(name, value) } # rubocop:disable Naming/VariableNumber

    # The settings of a connection.
    class SSLContext
      DEFAULT_PARAMS = { verify_mode: VERIFY_PEER, verify_hostname: true, options: 0 }.freeze #: Hash[Symbol, Object]
      DEFAULT_CERT_STORE = X509::Store.new.tap(&:set_default_paths) #: X509::Store
      # The parts of a list of ciphers that leave all those of the node.
      LOOSE_CIPHERS = /\A(ALL|DEFAULT|HIGH|MEDIUM|@SECLEVEL=[0-2]|@STRENGTH|
                          [!-](a?NULL|eNULL|ADH|EXP(ORT)?|LOW|MD5|RC4|3?DES|SSLv2|DSS|PSK))\z/x #: Regexp
      # Those of the node for TLS 1.2.
      SUITES = %w[ECDSA RSA].product(%w[AES128-GCM-SHA256 AES256-GCM-SHA384 CHACHA20-POLY1305])
                            .map { "ECDHE-#{_1}-#{_2}" }.freeze #: Array[String]

      attr_accessor :verify_mode, :verify_hostname, :ca_file, :ca_path, :cert_store, :cert, :key, :verify_callback
      # The node chooses these. A value that is stricter than its choice raises an error.
      attr_accessor :alpn_protocols, :ciphers, :extra_chain_cert, :max_version, :min_version, :options,
                    :session_cache_mode, :ssl_timeout, :ssl_version, :timeout, :verify_depth

      #: (?Symbol?) -> void
      def initialize(version = nil)
        @version = version
        @options = 0
      end

      #: (?Hash[Symbol, Object]) -> Hash[Symbol, Object]
      def set_params(params = {})
        DEFAULT_PARAMS.merge(params).each { |name, value| public_send("#{name}=", value) }
      end

      #: () -> true
      def setup = true

      # Returns the mode and the certificates for the command `secure`. A name is checked with its certificate.
      #: () -> [String, String]
      def trust
        raise SSLError, 'a task has no client certificates' if cert || key

        check_strictness
        return ['none', ''] if verify_mode.to_i.nobits?(VERIFY_PEER)
        raise SSLError, 'verify_callback is not supported in a task: use ca_file' if verify_callback
        raise SSLError, 'verify_depth is not supported in a task: remove it' if verify_depth
        raise SSLError, 'a task cannot check lists of revoked certificates: remove that flag' if cert_store&.minicloud_revokes?

        own = [*X509::Store.read(ca_file, ca_path), *cert_store&.minicloud_certificates]
        own += X509::Store.read(*ENV.values_at('SSL_CERT_FILE', 'SSL_CERT_DIR')) if own.empty? && usual_roots?
        return ['full', own.join("\n")] unless own.empty?
        return ['node', ''] if usual_roots?

        raise SSLError, 'certificate verify failed: no authority is trusted, so call set_default_paths or add a certificate'
      end

      private

      #: () -> void
      def check_strictness
        versions = [min_version, ssl_version, @version].map(&:to_s)
        raise SSLError, 'a task cannot require TLS 1.3: allow TLS 1.2' if versions.any?(/1_3|\A#{TLS1_3_VERSION}\z/o)

        parts = [*ciphers].join(':').split(/[:, ]+/)
        # If the list names all suites of the node, further suites do not matter.
        parts = parts.grep_v(/\A\w[\w+-]*\z/) if (SUITES - parts).empty?
        return if parts.all?(LOOSE_CIPHERS)

        raise SSLError, 'a task cannot restrict the ciphers, which are modern: remove that setting'
      end

      #: () -> bool
      def usual_roots?
        paths = [*ca_file, *ca_path]
        paths.any? { X509::Store.of_system?(_1) } || (cert_store ? cert_store.minicloud_usual? : paths.empty?)
      end
    end

    # A connection. `to_io` is the socket itself, because only it knows what has arrived.
    class SSLSocket < Minicloud::Stream
      attr_accessor :hostname #: String?
      attr_accessor :sync_close #: bool
      attr_accessor :session #: nil
      attr_reader :context #: SSLContext
      attr_reader :io #: BasicSocket

      #: (BasicSocket, ?SSLContext) -> void
      def initialize(io, context = SSLContext.new)
        super(State.new(nil))
        @io = io
        @context = context
      end

      #: () -> self
      def connect
        wait_writable while connect_nonblock(exception: false) == :wait_writable
        self
      end

      #: (?exception: bool) -> (self | :wait_writable)
      def connect_nonblock(exception: true)
        raise SSLError, "SSL_connect to #{peer_name}: #{state.write_end}" if state.write_end

        begin_handshake unless state.traffic
        return self unless state.writing

        exception ? raise(SSLErrorWaitWritable, 'write would block') : :wait_writable
      end

      # The handshake has checked the name that it has sent.
      #: (String) -> true
      def post_connection_check(name)
        return true if context.trust.first != 'none' && name.casecmp?(peer_name)

        raise SSLError, "the certificate was not checked for #{name}: set hostname and verify_mode before connect"
      end

      # The pipe of the socket has ended with this one.
      #: () -> nil
      def close
        state.changed.wait_until(1) { state.writing.nil? } if state.handle
        super.then { io.close }
      end
      alias sysclose close

      #: () -> Integer
      def pending = state.buffer.bytesize

      #: () -> Integer
      def verify_result = X509::V_OK

      # The node does not tell these.
      #: () -> String
      def ssl_version = 'TLS'

      #: () -> Array[String]
      def cipher = ['unknown']

      #: () -> nil
      def peer_cert = nil
      alias alpn_protocol peer_cert

      %i[addr peeraddr local_address remote_address setsockopt].each do |name|
        define_method(name) { |*args| io.public_send(name, *args) }
      end

      private

      #: () -> String
      def peer_name = hostname || io.remote_address.ip_address

      #: () -> void
      def begin_handshake
        trust = context.trust
        io.wait_writable
        handle = Minicloud::Host.expect { |_, (value)| state.handle = value }
        state.traffic = Minicloud::Host.expect { nil }
        state.writing = Minicloud::Host.start('secure', io.state.handle, peer_name, *trust, handle, state.traffic) do |error|
          state.writing = nil
          state.write_end = error
          state.changed.signal
        end
      end

      #: (String) -> StandardError
      def failure(name) = super.then { _1.instance_of?(IOError) ? SSLError.new(name) : _1 }
    end
  end
end
