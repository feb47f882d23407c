# frozen_string_literal: true

module Minicloud
  module Rack
    # Sends what a Rack application has returned.
    class Response
      # The node manages the connection.
      OF_CONNECTION = %w[connection host http2-settings keep-alive proxy-authenticate proxy-authorization proxy-connection te
                         transfer-encoding upgrade].freeze #: Array[String]
      NAME = /\A[\w!#$%&'*+.^`|~-]+\z/ #: Regexp
      CONTROL = /[\x00-\x08\x0a-\x1f\x7f]/n #: Regexp

      # The client has left.
      class Closed < IOError; end

      # What a streaming body of Rack 3 gets.
      class Stream
        #: (Response) -> void
        def initialize(response)
          @response = response
          @closing = Condition.new
        end

        #: (*Object) -> Integer
        def write(*parts) = parts.sum { |part| part.to_s.tap { @response.send_part(_1) }.bytesize }

        #: (Object) -> Stream
        def <<(part) = tap { write(part) }

        #: () -> Stream
        def flush = self

        #: (*Object) -> nil
        def read(*) = nil
        alias close_read read

        #: () -> void
        def close = @closing.signal.then { @is_closed = true }
        alias close_write close

        #: () -> bool
        def closed? = @is_closed == true

        # Another thread of the application may still write.
        #: () -> void
        def wait = @closing.wait_until { closed? }
      end

      #: (Request) -> void
      def initialize(request)
        @request = request
      end

      #: (Integer, Hash[String, String | Array[String]], Object) -> void
      def write(status, headers, body)
        status = status.to_i
        raise ArgumentError, "the status #{status} is not supported: use 200 to 599" unless status.between?(200, 599)

        fields = fields_of(headers)
        return whole(status, fields, '') if @request.verb == 'HEAD' || status == 204 || status == 304
        return whole(status, fields, String.new.append_as_bytes(*body)) if body.instance_of?(Array)

        begin_with(status, fields)
        body.respond_to?(:each) ? body.each { send_part(_1) } : Stream.new(self).tap { body.call(_1) }.wait
        finish('')
      ensure
        body.close if body.respond_to?(:close)
      end

      #: (String) -> void
      def send_part(bytes)
        raise Closed, 'the client has closed the connection' if Host.call('write', @request.handle, bytes).first
      end

      # If the response has begun, its client sees that the body is incomplete.
      #: (Exception) -> void
      def rescue_from(error)
        $stderr.write(error.full_message(highlight: false)) unless error.is_a?(Closed)
        write(500, { 'content-type' => 'text/plain' }, ["Internal Server Error\n"]) unless @has_begun
      end

      private

      #: (Hash[String, String | Array[String]]) -> Array[String]
      def fields_of(headers)
        fields = []
        headers.each do |name, values|
          name = name.to_s.downcase
          raise NotImplementedError, 'a task cannot hijack a connection' if name == 'rack.hijack'
          raise NotImplementedError, 'remove Rack::Chunked: the node encodes the body' if name == 'transfer-encoding'
          next if name.start_with?('rack.') || OF_CONNECTION.include?(name)

          lines_of(values).each do |value|
            raise ArgumentError, "invalid header #{name.inspect}" if !name.match?(NAME) || value.b.match?(CONTROL)

            fields.push(name, value)
          end
        end
        fields
      end

      # Rack 2 has several values as lines, and Rack 3 as an array.
      #: (String | Array[String] | nil) -> Array[String]
      def lines_of(values)
        return values.map(&:to_s) if values.is_a?(Array)

        values.to_s.include?("\n") ? values.b.split("\n") : [*values&.to_s]
      end

      #: (Integer, Array[String], String) -> void
      def whole(status, fields, bytes)
        has_length = fields.each_slice(2).any? { |name, _| name == 'content-length' }
        fields.push('content-length', bytes.bytesize) unless has_length || bytes.empty?
        begin_with(status, fields)
        finish(bytes)
      end

      #: (Integer, Array[String]) -> void
      def begin_with(status, fields)
        @has_begun = true
        Host.start('respond', @request.handle, status, *fields) { |error| Minicloud.note(error) if error }
      end

      #: (String) -> void
      def finish(bytes) = Host.start('finish', @request.handle, bytes) { nil }
    end
  end
end
