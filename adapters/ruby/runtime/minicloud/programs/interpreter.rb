# frozen_string_literal: true

module Minicloud
  module Program
    # The command line of `ruby`.
    module Interpreter
      WITH_VALUE = /\A-[CEeIr]\z/ #: Regexp
      WITHOUT_EFFECT = /\A(--(yjit|jit|enable|disable|backtrace-limit)|-(K[uU]|U|E(?i:utf-8)))/ #: Regexp

      class << self
        #: (Array[String]) -> void
        def run(args)
          lines = options(args)
          return evaluate('-e', lines.join("\n"), args) if lines.any?

          case path = args.shift
          when nil, '-' then evaluate('-', $stdin.read, args)
          when '-S' then Program.run(*args)
          else Program.script(path, args)
          end
        end

        # Removes and applies the first options. Returns the lines of `-e`.
        #: (Array[String]) -> Array[String]
        def options(args)
          lines = []
          while args.first&.match?(/\A-[^S]/) && (option = args.shift) != '--'
            option += args.shift || abort("ruby: missing argument for #{option}") if option.match?(WITH_VALUE)
            option.start_with?('-e') ? lines << option[2..] : apply(option)
          end
          lines
        end

        private

        #: (String) -> void
        def apply(option)
          case option
          when /\A-r(.+)/ then require Regexp.last_match(1)
          when /\A-I(.+)/ then $LOAD_PATH.unshift(*Regexp.last_match(1).split(':').map { File.expand_path(_1) })
          when /\A-C(.+)/ then Dir.chdir(Regexp.last_match(1))
          when /\A-W:(no-)?(\w+)/ then Warning[Regexp.last_match(2).to_sym] = !Regexp.last_match(1)
          when /\A-[wW]\d?\z/ then $VERBOSE = { '-W0' => nil, '-W1' => false }.fetch(option, true)
          when '-v', '--version' then version
          when /\A--enable.frozen.string.literal/ then RubyVM::InstructionSequence.compile_option = { frozen_string_literal: true }
          when WITHOUT_EFFECT then nil
          else abort "ruby: the option #{option} is not supported in a task"
          end
        end

        #: () -> bot
        def version
          puts RUBY_DESCRIPTION
          exit
        end

        #: (String, String, Array[String]) -> void
        def evaluate(name, source, args)
          $PROGRAM_NAME = name
          ARGV.replace(args)
          TOPLEVEL_BINDING.eval(source, name)
        end
      end
    end
  end
end
