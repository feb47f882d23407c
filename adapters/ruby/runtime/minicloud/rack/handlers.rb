# frozen_string_literal: true

require_relative '../rack'

module Minicloud
  # Rack 2 and the gem rackup find a server by its name. The node answers to each usual one.
  module Rack
    NAMES = %i[Puma Thin WEBrick].freeze #: Array[Symbol]

    #: (Module) -> void
    def self.register(handlers)
      NAMES.each do |name|
        next if handlers.const_defined?(name, false) && !handlers.autoload?(name)

        handlers.const_set(name, self)
        # Rack 2 takes the name of a class, and rackup the class.
        handlers.register(name.to_s.downcase, handlers.name == 'Rack::Handler' ? "Rack::Handler::#{name}" : self)
      end
    end
  end
end
