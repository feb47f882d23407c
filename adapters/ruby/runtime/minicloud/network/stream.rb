# frozen_string_literal: true

require_relative 'reading'
require_relative 'select'

module Minicloud
  # An IO on a pipe of `guests/ruby`. It reads only on demand, and has at most one write in progress.
  class Stream < IO
    include Reading

    # `write_nonblock` accepts so much at once.
    WRITE_BYTES_MAX = 1 << 18 #: Integer

    # What the operations of a pipe change. They must not refer to the stream, or it could not be finalized.
    class State
      attr_accessor :handle #: String?
      attr_accessor :buffer #: String
      # The numbers of the operations in progress.
      attr_accessor :reading, :writing, :traffic #: Integer?
      # The name of an error, or an empty string after the regular end.
      attr_accessor :read_end, :write_end #: String?
      attr_reader :changed #: Condition

      #: (String?) -> void
      def initialize(handle)
        @handle = handle
        @buffer = String.new
        @changed = Condition.new
      end

      #: () -> void
      def fill
        self.reading ||= Host.start('read', handle) do |error, (bytes)|
          self.reading = nil
          bytes ? buffer << bytes : self.read_end = error.to_s
          changed.signal
        end
      end

      #: (String, *String) -> void
      def send_out(command, *bytes)
        self.writing = Host.start(command, handle, *bytes) do |error|
          self.writing = nil
          self.write_end ||= error
          changed.signal
        end
      end

      #: (*Object) -> void
      def close(*)
        [reading, traffic].each { Host.cancel(_1) }
        Host.tell('close', handle) if handle
        self.handle = nil
        changed.signal
      end
    end

    class << self
      # IO has its own `new`, which would want a descriptor.
      #: (*Object) -> instance
      def new(...) = allocate.tap { _1.__send__(:initialize, ...) }

      #: [T] (*Object) ?{ (instance) -> T } -> (instance | T)
      def open(*args, **options)
        stream = new(*args, **options)
        block_given? ? yield(stream) : stream
      ensure
        stream&.close if block_given?
      end

      #: (String, String) -> StandardError
      def error(name, context)
        name.match?(/\AE[A-Z]+\z/) && Errno.const_defined?(name) ? Errno.const_get(name).new(context) : IOError.new(name)
      end
    end

    attr_accessor :sync #: bool
    attr_accessor :timeout #: Numeric?
    attr_writer :autoclose #: bool
    attr_reader :state #: State

    #: (State) -> void
    def initialize(state) # rubocop:disable Lint/MissingSuper
      @state = state
      @sync = true
      ObjectSpace.define_finalizer(self, state.method(:close))
    end

    #: () -> bool
    def closed? = @is_closed == true

    #: () -> nil
    def close
      @is_closed = true
      state.close unless @autoclose == false
      nil
    end

    # Starts to read if nothing has arrived.
    #: () -> bool
    def readable?
      check_open
      return true unless state.buffer.empty? && state.read_end.nil?

      state.fill
      false
    end

    #: () -> bool
    def writable? = check_open.then { state.writing.nil? }

    #: (?Numeric?) -> self?
    def wait_readable(timeout = nil) = state.changed.wait_until(timeout) { readable? } && self

    #: (?Numeric?) -> self?
    def wait_writable(timeout = nil) = state.changed.wait_until(timeout) { writable? } && self

    #: (*Object) -> Integer
    def write(*parts)
      bytes = String.new.append_as_bytes(*parts.map(&:to_s))
      await_write
      state.send_out('write', bytes)
      await_write
      bytes.bytesize
    end
    alias syswrite write

    #: (Object, ?exception: bool) -> (Integer | :wait_writable)
    def write_nonblock(part, exception: true)
      return exception ? raise(IO::EAGAINWaitWritable) : :wait_writable unless wait_writable(0)

      await_write
      bytes = part.to_s.byteslice(0, WRITE_BYTES_MAX)
      state.send_out('write', bytes)
      bytes.bytesize
    end

    #: () -> nil
    def close_write
      await_write
      state.send_out('shutdown')
      state.write_end = 'EPIPE'
      nil
    end

    #: () -> nil
    def close_read = state.then { _1.read_end ||= '' }.then { nil }

    #: (*Object) -> self
    def flush(*) = self
    alias binmode flush
    alias set_encoding flush
    alias to_io flush

    # These would change a descriptor.
    #: (*Object) -> Integer
    def fcntl(*) = 0
    alias close_on_exec= fcntl
    alias nonblock= fcntl

    #: () -> Encoding
    def external_encoding = Encoding::BINARY

    #: () -> false
    def tty? = false
    alias isatty tty?

    #: () -> Integer
    def fileno = state.handle.to_i + 1000
    alias to_i fileno

    #: () -> String
    def inspect = "#<#{self.class}:#{closed? ? '(closed)' : "fd #{fileno}"}>"

    private

    #: () -> void
    def check_open = closed? && raise(IOError, 'closed stream')

    #: () -> void
    def await_write
      wait_writable(timeout) or raise IO::TimeoutError, 'Blocking operation timed out!'
      raise failure(state.write_end) if state.write_end
    end

    #: (String) -> StandardError
    def failure(name) = Stream.error(name, inspect)
  end
end
