# frozen_string_literal: true

require 'optparse'
require_relative 'puma_settings'
require_relative '../rack'

module Minicloud
  module Program
    # The commands `puma`, `thin` and `unicorn`. They load the application, and the node serves it.
    class Server
      PORTS = { 'puma' => 9292, 'thin' => 3000, 'unicorn' => 8080 }.freeze #: Hash[String, Integer]
      # The options of Thin and Unicorn that concern processes and log files.
      IGNORED = ['-q', '--quiet', '--tag NAME'].freeze #: Array[String]
      # The options of Puma that its table does not honour, with their values.
      OF_PUMA = ['-w N', '--workers N', '-f [N]', '--fork-worker[=N]', '--extra-runtime-dependencies GEMS', '-R COMMAND',
                 '--restart-cmd COMMAND', '--pidfile FILE', '-S FILE', '--state FILE', '--tag NAME', '--redirect-stdout FILE',
                 '--redirect-stderr FILE', '--redirect-append', '--preload', '--prune-bundler', '--early-hints', '--debug',
                 '-q', '--quiet', '-v', '--log-requests', '-s', '--silent', '--control-url URL', '--control-token TOKEN',
                 '--idle-timeout SECONDS', '--bind-to-activated-sockets[=ONLY]'].freeze #: Array[String]
      LOOPBACK = /\A(localhost|127\.[\d.]+|\[?::1\]?)\z/ #: Regexp

      attr_accessor :port #: Integer?
      # An application that has only seen one request at a time may not be safe with more.
      attr_accessor :threads #: Integer?
      attr_accessor :environment #: String?
      attr_accessor :file #: String?
      attr_accessor :application #: Object?
      # These run after the application has loaded.
      attr_reader :hooks #: Array[Proc]

      #: (String, Array[String]) -> void
      def self.run(name, args) = new(name).run(args)

      #: (String) -> void
      def initialize(name)
        @name = name
        @hooks = []
        @threads = 1 unless name == 'puma'
      end

      #: (Array[String]) -> void
      def run(args)
        $PROGRAM_NAME = @name
        read(args)
        ENV['RACK_ENV'] = environment || usual_environment
        served = application || loaded(file || 'config.ru')

        hooks.each { _1.call(0) }
        Rack.serve(served, port || (ENV.fetch('PORT', nil) if @name == 'puma') || PORTS[@name], threads)
      end

      #: (String) -> void
      def bind(address)
        found = address.match(%r{\A(?:tcp://)?(?:([^/]*):)?(\d+)(?:\?.*)?\z})
        abort "#{@name} cannot listen on #{address} in a task: use tcp://0.0.0.0:#{PORTS[@name]}" unless found

        @host = found[1]
        self.port = found[2].to_i
      end

      #: () -> bool
      def port_of_command? = !@port_of_command.nil?

      private

      # The command line takes precedence over the file of settings.
      #: (Array[String]) -> void
      def read(args)
        parser.parse(args)
        @port_of_command = port
        Dir.chdir(@folder) if @folder
        PumaSettings.read(self, @settings, environment || usual_environment) if @name == 'puma'
        self.file = (parser.parse(args) - ['start']).first || file
        check_host
      rescue OptionParser::ParseError => e
        abort "#{@name}: #{e.message}: a task supports the port, the environment and the application"
      end

      # The node listens on all addresses of the task.
      #: () -> void
      def check_host
        return unless @host&.match?(LOOPBACK)

        Keys.new(@name).refuse('bind', @host, 'other tasks would reach the server, so use 0.0.0.0')
      end

      #: () -> OptionParser
      def parser
        OptionParser.new do |options|
          options.on('-p', '--port PORT', Integer) { @name == 'puma' ? bind(_1.to_s) : self.port = _1 }
          options.on('-b', '-l', '--bind ADDRESS', '--listen ADDRESS') { bind(_1) }
          options.on('-e', '-E', '--environment NAME') { self.environment = _1 }
          @name == 'puma' ? add_for_puma(options) : add_for_others(options)
        end
      end

      #: (OptionParser) -> void
      def add_for_puma(options)
        options.on('-C', '--config FILE') { @settings = _1 }
        options.on('--no-config') { @settings = '-' }
        options.on('-t', '--threads MIN:MAX') { self.threads = _1[/\d+\z/]&.to_i }
        options.on('--dir FOLDER') { @folder = _1 }
        options.on('-I', '--include PATH') { $LOAD_PATH.unshift(*_1.split(':')) }
        OF_PUMA.each { |option| options.on(option) { PumaSettings::KEYS.check(option[/[\w-]+/]) } }
      end

      #: (OptionParser) -> void
      def add_for_others(options)
        options.on('-R', '--rackup FILE') { self.file = _1 }
        options.on('-a', '-o', '--address IP', '--host IP') { @host = _1 }
        options.on('--threaded') { self.threads = nil }
        IGNORED.each { options.on(_1) }
      end

      #: () -> String
      def usual_environment = ENV.fetch('APP_ENV') { ENV.fetch('RACK_ENV', 'development') }

      #: (String) -> Object
      def loaded(path)
        abort "#{@name}: #{path} does not exist: name the file of the application" unless File.file?(path)
        abort "#{@name} needs the gem rack in a task: add it to the Gemfile" unless Installed::MANIFEST[:versions]['rack']

        require 'rack'
        # Rack 2 also returns the options of the file.
        [::Rack::Builder.parse_file(File.expand_path(path))].flatten(1).first
      end
    end
  end
end
