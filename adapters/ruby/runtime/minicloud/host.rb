# frozen_string_literal: true

module Minicloud
  # Exchanges messages with `guests/ruby`, whose file `commands.rs` lists the commands. `glue.wat` carries the bytes.
  module Host
    BRIDGE = Object.send(:remove_const, :JS) #: Module
    RESULTS = BRIDGE.global #: Object
    LAST_NUMBER = (2**30) - 1 #: Integer
    private_constant :BRIDGE, :RESULTS

    @commands = String.new
    @number = 0
    @callbacks = { 0 => ->(_error, (folder, *args)) { Program.start(folder, args) } }

    class << self
      # Handles the results, runs the threads that can continue, and passes on their commands.
      #: () -> void
      def step
        handle(RESULTS.to_s.force_encoding(Encoding::BINARY))
        due = Scheduler.run
        Lifetime.idle unless @port
        @port ? tell('serve', @port) : tell('wait', due)

        BRIDGE.eval(@commands)
        @commands.clear
        @port = nil
      rescue Exception => e # rubocop:disable Lint/RescueException
        $stderr.write(e.full_message)
      end

      # Starts an operation. Its block gets an error or nil, and the values. It must not wait.
      #: (String, *Object) { (String?, Array[String]) -> void } -> Integer
      def start(name, *args, &block)
        number = expect(&block)
        add([name, number, *args])
        number
      end

      # Returns the number for a further result of an operation.
      #: () { (String?, Array[String]) -> void } -> Integer
      def expect(&block)
        @number = (@number % LAST_NUMBER) + 1
        @number = (@number % LAST_NUMBER) + 1 while @callbacks.key?(@number)
        @callbacks[@number] = block
        @number
      end

      # Runs an operation to its end. Returns its error and its values, or nil after the timeout.
      #: (String, *Object, ?timeout: Numeric?) -> [String?, Array[String]]?
      def call(name, *args, timeout: nil)
        done = Condition.new
        result = nil
        number = start(name, *args) do |*outcome|
          result = outcome
          done.signal
        end
        done.wait_until(timeout) { result }
      ensure
        cancel(number) unless result
      end

      #: (String, *Object) -> void
      def tell(name, *args) = add([name, 0, *args])

      #: (Integer?) -> void
      def cancel(number)
        add(['cancel', number]) if @callbacks.delete(number)
      end

      #: (Integer) -> void
      def serve(port)
        @port = port
      end

      # Returns the fields of the message at an offset, and the offset of the next one.
      #: (String, ?Integer) -> [Array[String], Integer]
      def decode(bytes, offset = 0)
        count = bytes.unpack1('V', offset:)
        lengths = bytes.unpack("V#{count}", offset: offset + 4)
        offset += 4 * (count + 1)
        [bytes.unpack("a#{lengths.join('a')}", offset:), offset + lengths.sum]
      end

      private

      #: (String) -> void
      def handle(results)
        offset = 0
        while offset < results.bytesize
          (number, error, *values), offset = decode(results, offset)
          @callbacks.delete(number.to_i)&.call(error.empty? ? nil : error, values)
        end
      end

      #: (Array[Object]) -> void
      def add(fields)
        fields.map!(&:to_s)
        [fields.size, *fields.map(&:bytesize)].pack('V*', buffer: @commands)
        @commands.append_as_bytes(*fields)
      end
    end
  end
end
