# frozen_string_literal: true

module Minicloud
  # The functions of IO that would want the descriptor of a Stream.
  module Select
    COPIED_BYTES = 1 << 16 #: Integer

    # Files and the standard streams always count as ready.
    #: (Array[IO]?, ?Array[IO]?, ?Array[IO]?, ?Numeric?) -> Array[Array[IO]]?
    def select(readers, writers = nil, _others = nil, timeout = nil)
      streams = [*readers, *writers].map(&:to_io).grep(Stream)
      ready = ->(all, check) { Array(all).select { !_1.to_io.is_a?(Stream) || _1.to_io.public_send(check) } }

      Condition.wait_until(streams.map { _1.state.changed }, timeout) do
        found = [ready[readers, :readable?], ready[writers, :writable?], []]
        found unless found.all?(&:empty?)
      end
    end

    #: (Object, Object, ?Integer?, ?Integer?) -> Integer
    def copy_stream(source, target, *limits)
      return super unless source.is_a?(Stream) || target.is_a?(Stream)

      super(*[source, target].map { _1.is_a?(Stream) ? Plain.new(_1) : _1 }, *limits)
    end

    # Hides that a stream is an IO.
    Plain = Struct.new(:stream) do
      #: (*Object) -> String
      def readpartial(...) = stream.readpartial(...)

      #: (*Object) -> Integer
      def write(...) = stream.write(...)
    end

    IO.singleton_class.prepend(self)
    Kernel.define_method(:select) { |*args| IO.select(*args) }
    Kernel.send(:module_function, :select)
  end
end
