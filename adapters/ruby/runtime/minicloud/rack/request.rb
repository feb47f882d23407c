# frozen_string_literal: true

require 'stringio'

module Minicloud
  module Rack
    # A request of the node, and its environment for Rack 2 and 3.
    class Request
      # A larger body goes to a temporary file.
      MEMORY_BYTES_MAX = 1 << 20 #: Integer
      CONSTANTS = {
        'SCRIPT_NAME' => '', 'SERVER_PROTOCOL' => 'HTTP/1.1', 'SERVER_SOFTWARE' => 'minicloud',
        'GATEWAY_INTERFACE' => 'CGI/1.2', 'rack.version' => [1, 6].freeze, 'rack.multithread' => true,
        'rack.multiprocess' => false, 'rack.run_once' => false, 'rack.hijack?' => false
      }.freeze #: Hash[String, Object]
      UNPREFIXED = { 'content-type' => 'CONTENT_TYPE', 'content-length' => 'CONTENT_LENGTH' }.freeze #: Hash[String, String]

      attr_reader :handle #: String
      attr_reader :verb #: String

      #: (String) -> void
      def initialize(message)
        @handle, @verb, @scheme, @authority, @target, *@headers = Host.decode(message).first
      end

      # Returns nil if the client has not sent the whole body.
      #: () -> Hash[String, Object]?
      def env
        env = CONSTANTS.merge('SCRIPT_NAME' => +'', 'rack.errors' => $stderr, 'rack.url_scheme' => @scheme)
        add_headers(env)
        add_peer(env)
        add_target(env)

        @input = env['rack.input'] = StringIO.new(String.new)
        return env if (@verb == 'GET' || @verb == 'HEAD') && !env['CONTENT_LENGTH']
        return unless read_body

        env['CONTENT_LENGTH'] = @input.size.to_s
        env.merge!('rack.input' => @input.tap(&:rewind))
      end

      #: () -> void
      def close
        Host.tell('close', @handle)
        @input.close! if @input.respond_to?(:close!)
      end

      private

      #: (Hash[String, Object]) -> void
      def add_headers(env)
        @headers.each_slice(2) do |name, value|
          # `X_Forwarded_For` would get the same key as `X-Forwarded-For`, so a client could forge that header.
          next if name.include?('_') || name == 'transfer-encoding' || name == 'version'

          key = UNPREFIXED[name] || "HTTP_#{name.upcase.tr('-', '_')}"
          value = [env[key], value].join(name == 'cookie' ? '; ' : ', ') if env.key?(key)
          env[key] = value
        end
      end

      # The node has appended the address of its peer. Behind another proxy, Rack would take that for the client.
      #: (Hash[String, Object]) -> void
      def add_peer(env)
        forwarded, _, peer = env.fetch('HTTP_X_FORWARDED_FOR', '').rpartition(',')
        env['REMOTE_ADDR'] = peer.strip
        env['HTTP_X_FORWARDED_FOR'] = forwarded unless forwarded.empty?
      end

      #: (Hash[String, Object]) -> void
      def add_target(env)
        path, _, query = @target.partition('?')
        host, port = @authority.match(/\A(.*?)(?::(\d+))?\z/m).captures
        host = 'localhost' if host.empty?
        env.merge!(
          'REQUEST_METHOD' => @verb, 'REQUEST_URI' => @target, 'REQUEST_PATH' => path.dup, 'PATH_INFO' => path,
          'QUERY_STRING' => query, 'HTTP_HOST' => @authority.empty? ? host : @authority, 'SERVER_NAME' => host,
          'SERVER_PORT' => port || (@scheme == 'https' ? '443' : '80')
        )
      end

      #: () -> bool
      def read_body
        loop do
          error, (bytes,) = Host.call('read', @handle)
          return error.nil? unless bytes

          spool if @input.is_a?(StringIO) && @input.size > MEMORY_BYTES_MAX
          @input.write(bytes)
        end
      end

      #: () -> void
      def spool
        require 'tempfile'
        memory = @input
        @input = Tempfile.new('body', '/tmp', binmode: true)
        @input.write(memory.string)
      end
    end
  end
end
