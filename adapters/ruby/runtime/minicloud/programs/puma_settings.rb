# frozen_string_literal: true

require_relative '../keys'

module Minicloud
  module Program
    # Evaluates a file such as config/puma.rb.
    class PumaSettings
      KEYS = Keys.new('puma', File.read("#{__dir__}/puma.keys")) #: Keys

      #: (Server, String?, String) -> void
      def self.read(server, path, environment)
        path ||= ["config/puma/#{environment}.rb", 'config/puma.rb'].find { File.file?(_1) }
        return if path.nil? || path == '-'

        abort "puma: #{path} does not exist" unless File.file?(path)
        new(server).load(path)
      end

      #: (Server) -> void
      def initialize(server)
        @server = server
      end

      #: (Integer | String, ?String?) -> void
      def port(number, host = nil) = bind("tcp://#{host}:#{Integer(number)}")

      #: (Integer | String, ?(Integer | String)) -> void
      def threads(least, most = least) = @server.threads = Integer(most)

      #: (String) -> void
      def bind(address)
        before = @server.port
        @server.bind(address)
        return if [nil, @server.port].include?(before) || @server.port_of_command?

        KEYS.refuse('bind', "bind '#{address}'", 'a server in a task has one port')
      end

      #: (String | Symbol) -> void
      def environment(name) = @server.environment = name.to_s

      #: (?String?) -> void
      def rackup(path = nil) = @server.file = path&.to_s

      #: (String) -> void
      def directory(path) = Dir.chdir(path)

      #: (?Object?) ?{ (Hash[String, untyped]) -> Array[untyped] } -> void
      def app(application = nil, &block) = @server.application = application || block

      #: (*Object) { (Integer) -> void } -> void
      def on_worker_boot(*, &block) = @server.hooks << block
      alias before_worker_boot on_worker_boot
      alias on_booted on_worker_boot
      alias after_booted on_worker_boot

      #: (*Object) { (Integer) -> void } -> void
      def on_worker_shutdown(*, &block) = at_exit { block.call(0) }
      alias before_worker_shutdown on_worker_shutdown
      alias on_stopped on_worker_shutdown
      alias after_stopped on_worker_shutdown

      #: (String) -> void
      def load(path) = instance_eval(File.read(path, encoding: 'BOM|UTF-8'), path)

      #: () -> void
      def clear_binds! = @server.port = nil

      # The only harmless one restarts the server when a file changes.
      #: (String | Symbol) -> void
      def plugin(name)
        KEYS.refuse('plugin', "plugin :#{name}", 'run its work as a service of its own') unless name.to_s == 'tmp_restart'
      end

      #: (Symbol, *Object) -> void
      def method_missing(name, *) = KEYS.check(name.to_s)

      #: (Symbol, bool) -> bool
      def respond_to_missing?(_name, _all) = false
    end
  end
end
