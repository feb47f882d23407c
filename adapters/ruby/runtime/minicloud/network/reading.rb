# frozen_string_literal: true

module Minicloud
  # The methods with which an IO reads, on the buffer of a Stream.
  module Reading
    #: (Integer, ?String?, ?exception: bool) -> (String | :wait_readable | nil)
    def read_nonblock(length, into = nil, exception: true)
      # A caller that only polls must let the operation run.
      is_readable = state.reading ? wait_readable(0) : readable?
      return exception ? raise(IO::EAGAINWaitReadable, 'read would block') : :wait_readable unless is_readable
      return take(length, into) if more?(0)

      exception ? raise(EOFError, 'end of file reached') : nil
    end

    #: (Integer, ?String?) -> String
    def readpartial(length, into = nil)
      length.zero? || more?(0) ? take(length, into) : raise(EOFError, 'end of file reached')
    end
    alias sysread readpartial

    #: (?Integer?, ?String?) -> String?
    def read(length = nil, into = nil)
      nil while (length.nil? || state.buffer.bytesize < length) && more?(state.buffer.bytesize)
      bytes = take(length || state.buffer.bytesize, into)
      bytes.empty? && length&.positive? ? nil : bytes
    end

    #: (?(String | Integer | nil), ?Integer?, ?chomp: bool) -> String?
    def gets(separator = "\n", limit = nil, chomp: false)
      return gets("\n", separator, chomp:) if separator.is_a?(Integer)

      separator = separator&.empty? ? "\n\n" : separator&.b
      nil until (length = line_length(separator, limit)) || !more?(state.buffer.bytesize)
      line = take(length || state.buffer.bytesize, nil)
      return if line.empty? && length.nil?

      chomp && separator ? line.chomp(separator) : line
    end

    #: (*Object) -> String
    def readline(...) = gets(...) || raise(EOFError, 'end of file reached')

    #: (*Object, **bool) ?{ (String) -> void } -> (self | Enumerator[String])
    def each_line(*args, **options)
      return to_enum(:each_line, *args, **options) unless block_given?

      while (line = gets(*args, **options))
        yield line
      end
      self
    end
    alias each each_line

    #: (*Object, **bool) -> Array[String]
    def readlines(*args, **options) = each_line(*args, **options).to_a

    #: () -> String?
    def getc = read(1)

    #: () -> Integer?
    def getbyte = getc&.ord

    #: () -> Integer
    def readbyte = getbyte || raise(EOFError, 'end of file reached')

    #: (String | Integer) -> nil
    def ungetc(bytes) = state.buffer.prepend(String.new.append_as_bytes(bytes)).then { nil }
    alias ungetbyte ungetc

    #: () -> bool
    def eof? = !more?(0)
    alias eof eof?

    private

    # Waits until the buffer has more than `size` bytes. Returns false at the end of the stream.
    #: (Integer) -> bool
    def more?(size)
      has_news = state.changed.wait_until(timeout) do
        check_open
        state.buffer.bytesize > size || state.read_end || state.fill.then { false }
      end
      raise IO::TimeoutError, 'Blocking operation timed out!' unless has_news
      return true if state.buffer.bytesize > size

      state.read_end.empty? ? false : raise(failure(state.read_end))
    end

    #: (Integer, String?) -> String
    def take(length, into)
      bytes = state.buffer.byteslice(0, length)
      state.buffer = state.buffer.byteslice(bytes.bytesize..)
      into ? into.replace(bytes) : bytes
    end

    #: (String?, Integer?) -> Integer?
    def line_length(separator, limit)
      index = separator && state.buffer.byteindex(separator)
      [index && (index + separator.bytesize), (limit if limit&.between?(0, state.buffer.bytesize))].compact.min
    end
  end
end
